extension Instance {
    /// What a newer version changes, for an `Event`. Of metadata only the keys are named, because
    /// values may be secret.
    func changes(to new: Instance) -> [UInt8] {
        var parts: [String] = []
        if clientStatus != new.clientStatus {
            parts.append(new.clientStatus == .up ? "status: up" : "status: waiting")
        }
        let changed = OperatorActions.Kind.allCases.filter { actions[$0] != new.actions[$0] }
        parts += changed.map { "\($0) \(new.actions[$0] == nil ? "ends" : "begins")" }
        if content != new.content {
            let (before, after) = (content.unpacked, new.content.unpacked)
            if before.version != after.version {
                parts.append("version: \(Self.text(after.version))")
            }
            if before.region != after.region { parts.append("region: \(Self.text(after.region))") }
            if before.addrs != after.addrs {
                parts.append("addresses: " + after.addrs.map(Self.text).joined(separator: " "))
            }
            // Operator actions are kept in the metadata, and are named above.
            let keys = changed.isEmpty ? Self.changedKeys(before.metadata, after.metadata) : []
            if !keys.isEmpty {
                parts.append("metadata: " + keys.map(Self.text).joined(separator: " "))
            }
        }
        return Event.text(parts.joined(separator: ", "))
    }

    private static func changedKeys(_ old: [InstanceContent.Entry], _ new: [InstanceContent.Entry])
        -> [[UInt8]]
    {
        var left = Dictionary(old.map { ($0.key, $0.value) }) { $1 }
        let changed = new.filter { left.removeValue(forKey: $0.key) != $0.value }.map(\.key)
        return (changed + left.keys).sorted { $0.precedes($1) }
    }

    private static func text(_ bytes: [UInt8]) -> String {
        bytes.isEmpty ? "none" : String(decoding: bytes, as: UTF8.self)
    }
}
