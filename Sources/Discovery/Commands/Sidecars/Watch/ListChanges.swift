internal import DiscoveryWire

/// Tells what has changed in the lists of some apps, one line for each instance: `+` came, `-`
/// went, `~` changed.
struct ListChanges {
    private struct Key: Hashable {
        let app: String
        let zone: String
        let hostname: String
    }

    /// The lists that the last lines were about, by app.
    private var told: [String: API.App] = [:]

    /// The changes since the last call.
    mutating func lines(_ apps: JSONMap<API.App>) -> [String] {
        var lines: [String] = []
        for app in apps.entries {
            let (old, new) = (told[app.name]?.zones ?? .blank, app.value.zones)
            for zone in Set((old.entries + new.entries).map(\.name)) {
                let (before, after) = (old[zone] ?? [], new[zone] ?? [])
                let (gone, added) = before.differingRange(from: after)
                let known = Self.facts(of: before[gone], app.name, zone)
                let present = Self.facts(of: after[added], app.name, zone)
                for (key, _) in known where present[key] == nil { lines.append(line("-", key, "")) }
                for (key, facts) in present where known[key] != facts {
                    lines.append(line(known[key] == nil ? "+" : "~", key, facts))
                }
            }
            told[app.name] = app.value
        }
        return lines.sorted()
    }

    private static func facts(of instances: ArraySlice<API.Instance>, _ app: String, _ zone: String)
        -> [Key: String]
    {
        let pairs = instances.filter(\.isUp).map {
            (Key(app: app, zone: zone, hostname: $0.key.hostname), facts(of: $0))
        }
        return Dictionary(pairs) { $1 }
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
