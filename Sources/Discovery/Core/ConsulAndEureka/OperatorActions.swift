/// The operator actions in force for an instance, besides a drain. They end with a deregistration,
/// and with a later action of their kind, but with no other write.
package struct OperatorActions: Equatable, Sendable {
    package enum Kind: CaseIterable, Sendable { case maintenance, override }

    /// The reason of a maintenance.
    package var maintenance: [UInt8]?
    /// The name of the status that takes the place of the client's.
    package var override: [UInt8]?
    /// Whether the instance has set the override for itself, so that it ends with an eviction.
    var isOwnOverride = false
    /// Whether the client itself has set status 2, which an action that keeps the instance out
    /// would hide.
    var isClientWaiting = false

    package init() {}

    package subscript(kind: Kind) -> [UInt8]? {
        get { kind == .maintenance ? maintenance : override }
        set { if kind == .maintenance { maintenance = newValue } else { override = newValue } }
    }

    var isEmpty: Bool { maintenance == nil && override == nil }
    var keepOut: Bool { maintenance != nil || isOverriddenOut }
}

/// When each kind of action was last given or ended, as a version; 0 if never.
///
/// A record holds the whole instance, so the newer of two may have missed an operator action. With
/// these versions the action is kept all the same. They are in no digest, and bilibili nodes drop
/// them.
package struct ActionVersions: Equatable, Sendable {
    package var maintenance: RecordVersion
    package var override: RecordVersion
    /// As in `OperatorActions`.
    package var isClientWaiting = false

    package init(all version: RecordVersion = .zero) {
        (maintenance, override) = (version, version)
    }

    subscript(kind: OperatorActions.Kind) -> RecordVersion {
        get { kind == .maintenance ? maintenance : override }
        set { if kind == .maintenance { maintenance = newValue } else { override = newValue } }
    }

    var isEmpty: Bool { maintenance == .zero && override == .zero }

    func restamped(_ corrected: (RecordVersion) -> RecordVersion) -> ActionVersions {
        var versions = self
        for kind in OperatorActions.Kind.allCases { versions[kind] = corrected(self[kind]) }
        return versions
    }
}

/// The last action of each kind, with its version. The later action wins, kind by kind.
struct ActionLog: Equatable {
    private(set) var actions = OperatorActions()
    private(set) var versions = ActionVersions()

    init() {}

    init(_ actions: OperatorActions, _ versions: ActionVersions) {
        (self.actions, self.versions) = (actions, versions)
    }

    /// What a deregistration in this version leaves.
    init(cancelled version: RecordVersion) { versions = ActionVersions(all: version) }

    /// The actions of a record. A record without their versions has come through a node that keeps
    /// none: whatever differs from `known` was then given with the record.
    init(_ state: Record.State, version: RecordVersion, known: ActionLog) {
        actions = state.actions
        versions = state.actionVersions ?? known.versions
        guard state.actionVersions == nil else { return }
        for kind in OperatorActions.Kind.allCases where actions[kind] != known.actions[kind] {
            versions[kind] = version
        }
    }

    var isEmpty: Bool { actions.isEmpty && versions.isEmpty }

    /// Gives or ends the action as `given` has it. Who gave an override is part of its value.
    mutating func give(
        _ kind: OperatorActions.Kind, as given: OperatorActions, version: RecordVersion
    ) {
        (actions[kind], versions[kind]) = (given[kind], version)
        if kind == .override { actions.isOwnOverride = given.isOwnOverride }
    }

    mutating func end(_ kind: OperatorActions.Kind, version: RecordVersion) {
        give(kind, as: OperatorActions(), version: version)
    }

    /// Takes the later actions of `other`. Returns whether that has changed the actions in force.
    @discardableResult
    mutating func merge(_ other: ActionLog) -> Bool {
        let before = actions
        for kind in OperatorActions.Kind.allCases where other.versions[kind] > versions[kind] {
            give(kind, as: other.actions, version: other.versions[kind])
        }
        // In a store of 1.6, an own report may have the version of an operator's equal override.
        let isSameOverride =
            versions.override == other.versions.override
            && actions.override == other.actions.override
        if isSameOverride, !other.actions.isOwnOverride { actions.isOwnOverride = false }
        return actions != before
    }
}
