/// What updates have changed since the last registration of an instance.
///
/// A record holds the whole instance. So an update at a node that has missed a later registration
/// would bring back the old addresses. With this, a node that has that registration applies the
/// update to it.
package struct Amendment: Equatable, Sendable {
    package var registerVersion: RecordVersion
    package var hasStatus: Bool
    /// The metadata keys that were set or removed.
    package var keys: [[UInt8]]

    package init(registerVersion: RecordVersion, hasStatus: Bool = false, keys: [[UInt8]] = []) {
        self.registerVersion = registerVersion
        self.hasStatus = hasStatus
        self.keys = keys
    }

    /// The most bytes of `keys`. The value of a further key gives way to a missed registration.
    package static let keyBytesMax = 512

    mutating func add(keys more: [[UInt8]], hasStatus: Bool) {
        self.hasStatus = self.hasStatus || hasStatus
        var room = keys.reduce(Self.keyBytesMax) { $0 - $1.count }
        for key in more where !key.isEmpty && key.count <= room && !keys.contains(key) {
            keys.append(key)
            room -= key.count
        }
    }
}

extension Record {
    /// `held` with the changes of this record, in a version above both. Nil unless this record
    /// amends an earlier register than that of `held`.
    func rebased(on held: Record, _ settings: NodeSettings) -> Record? {
        guard let amended = state, let amendment = amended.amendment, var state = held.state,
            state.registered > amended.registered
        else { return nil }
        var merged = state.amendment ?? Amendment(registerVersion: held.version)
        // Nodes raise the version of one register by themselves, but only a little.
        let lead = merged.registerVersion.time - amendment.registerVersion.time
        guard lead > RecordVersion.raiseMax else { return nil }
        let entries = amended.content.unpacked.metadata.filter { amendment.keys.contains($0.key) }
        let others = state.content.unpacked.metadata.filter { !amendment.keys.contains($0.key) }
        let content = state.content.merging(others + entries, keepsOld: false)?
            .followingVersion(after: state.content)
        var actions = ActionLog(state, version: held.version, known: ActionLog())
        actions.merge(ActionLog(amended, version: version, known: actions))
        let status = amendment.hasStatus ? amended.clientStatus : state.clientStatus
        state.content = settings.withinLimit(content) ?? state.content
        _ = state.setActions(actions, clientStatus: status, settings)
        merged.add(keys: amendment.keys, hasStatus: amendment.hasStatus)
        state.amendment = merged
        var rebased = age < held.age ? self : held
        (rebased.version, rebased.kind) = (max(version, held.version).next, .instance(state))
        rebased.origin = held.origin
        return rebased
    }
}

extension [InstanceContent.Entry] {
    /// The keys that an amendment names. Maintenances and overrides have versions of their own.
    var amendedKeys: [[UInt8]] { filter { OperatorActions.Kind($0) == nil }.map(\.key) }
}
