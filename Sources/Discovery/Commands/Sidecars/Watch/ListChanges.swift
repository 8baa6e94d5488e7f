internal import DiscoveryWire

/// Tells what has changed in the lists of some apps, one line for each instance: `+` came, `-`
/// went, `~` changed.
struct ListChanges {
    private struct Key: Hashable {
        let app: String
        let zone: String
        let hostname: String
    }

    /// The facts that were printed last about each instance, by app.
    private var told: [String: [Key: String]] = [:]

    /// The changes since the last call.
    mutating func lines(_ apps: JSONMap<API.App>) -> [String] {
        var lines: [String] = []
        for app in apps.entries {
            let known = told[app.name] ?? [:]
            let present = ListChanges.instances(of: app)
            for (key, _) in known where present[key] == nil { lines.append(line("-", key, "")) }
            for (key, facts) in present where known[key] != facts {
                lines.append(line(known[key] == nil ? "+" : "~", key, facts))
            }
            told[app.name] = present
        }
        return lines.sorted()
    }

    private static func instances(of app: JSONMap<API.App>.Entry) -> [Key: String] {
        var instances: [Key: String] = [:]
        for zone in app.value.zones.entries {
            for instance in zone.value where instance.isUp {
                let key = Key(
                    app: app.name, zone: zone.name, hostname: instance.key.hostname)
                instances[key] = facts(of: instance)
            }
        }
        return instances
    }

    private static func facts(of instance: API.Instance) -> String {
        var facts = instance.addrs
        if !instance.version.isEmpty { facts.append("version=\(instance.version)") }
        facts += instance.metadata.entries.filter { !isBookkeeping($0.name) }
            .map { "\($0.name)=\($0.value)" }
        return facts.joined(separator: " ")
    }

    /// Metadata that `run` and the protocols keep for themselves. `--json` has it.
    private static func isBookkeeping(_ key: String) -> Bool {
        let words = key.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        return words.count > 1 && words[0].elementsEqual("discovery".utf8)
            && ["run", "ids", "hosts", "consul", "eureka"].contains(String(words[1]))
    }

    private func line(_ sign: String, _ key: Key, _ facts: String) -> String {
        let line = "\(sign) \(key.app)  \(key.zone)  \(key.hostname)"
        return Message.shown(facts.isEmpty ? line : "\(line)  \(facts)")
    }
}
