internal import DiscoveryWire

/// Tells what has changed in the lists of some apps, one line for each instance: `+` came, `-`
/// went, `~` changed.
struct ListChanges {
    /// The lists that the last lines were about, by app.
    private var told: [ExactName: API.App] = [:]

    /// The changes since the last call.
    mutating func lines(_ apps: JSONMap<API.App>) -> [String] {
        var lines: [String] = []
        for app in apps.entries {
            let (old, new) = (told[app.name.exact]?.zones ?? .blank, app.value.zones)
            for zone in Set((old.entries + new.entries).map(\.name.exact)).map(\.description) {
                let (before, after) = (old[zone] ?? [], new[zone] ?? [])
                let (gone, added) = before.differingRange(from: after)
                let known = Self.facts(of: before[gone])
                let present = Self.facts(of: after[added])
                for (key, _) in known where present[key] == nil { lines.append(line("-", key, "")) }
                for (key, facts) in present where known[key] != facts {
                    lines.append(line(known[key] == nil ? "+" : "~", key, facts))
                }
            }
            told[app.name.exact] = app.value
        }
        return lines.sorted()
    }

    private static func facts(of instances: ArraySlice<API.Instance>) -> [API.Key: String] {
        Dictionary(instances.filter(\.isUp).map { ($0.key, facts(of: $0)) }) { $1 }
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

    private func line(_ sign: String, _ key: API.Key, _ facts: String) -> String {
        let line = "\(sign) \(key.appid)  \(key.zone)  \(key.hostname)"
        return Message.shown(facts.isEmpty ? line : "\(line)  \(facts)")
    }
}
