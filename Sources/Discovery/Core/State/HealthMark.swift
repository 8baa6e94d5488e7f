/// The annotation that shows a `Health` in metadata: `critical: REASON, seen by NODE`, or the same
/// for a warning.
///
/// Readers and bilibili nodes get it with every such instance whose own status is up. So a record
/// that comes back with the mark says by itself that its status 2 is not the client's.
extension Health {
    package static let markKey = "discovery.health"

    package var markText: [UInt8] {
        Array("\(state.name): ".utf8) + reason.text + ", seen by ".utf8 + observer
    }

    var mark: InstanceContent.Entry { .init(key: Array(Self.markKey.utf8), value: markText) }
}

extension InstanceContent {
    /// The state that the mark names; nil without a mark.
    package var markedState: Health.State? {
        guard hasReservedKey, let mark = value(for: Health.markKey) else { return nil }
        return mark.starts(with: "critical: ".utf8) ? .critical : .warning
    }

    func removing(_ key: String) -> InstanceContent {
        if metadata(where: { $0.holdsSame(as: key.utf8.span) }).isEmpty { return self }
        let others = unpacked.metadata.filter { !$0.key.elementsEqual(key.utf8) }
        return merging(others, keepsOld: false) ?? self
    }
}
