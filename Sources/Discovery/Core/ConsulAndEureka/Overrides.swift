/// When the maintenance and the override of each instance were last given or ended.
struct Overrides: Sendable {
    /// Only for instances that have had such an action, or a deregistration. Never walked.
    private var table: [Slot: ActionVersions] = [:]

    mutating func set(_ versions: ActionVersions?, of slot: Slot) {
        let kept = versions?.isEmpty == false ? versions : nil
        if kept != nil || !table.isEmpty { table[slot] = kept }
    }

    /// The versions as a record states them.
    @inline(__always)
    func versions(of instance: Instance, at slot: Slot) -> ActionVersions {
        guard !table.isEmpty, var versions = table[slot] else { return ActionVersions() }
        versions.isClientWaiting = instance.actions.isClientWaiting
        return versions
    }

    func log(of instance: Instance, at slot: Slot) -> ActionLog {
        guard !table.isEmpty, let versions = table[slot] else { return ActionLog() }
        return ActionLog(instance.actions, versions)
    }

    /// An instance's own report of a failure is ignored while an operator's override holds. It
    /// would take the place of that override, and end with the next eviction.
    static func ignore(_ change: SetRequest.Change, of instance: Instance) -> Bool {
        guard change.isOwnReport, case .merged(let entries) = change.metadata else { return false }
        let isFailure = entries.contains {
            OperatorActions.Kind($0) == .override && !$0.value.isEmpty
                && !$0.value.elementsEqual("UP".utf8)
        }
        return isFailure && instance.content.hasOperatorOverride
    }

    /// No action is later than the `latest` version of its instance.
    mutating func restamp(
        _ slot: Slot, atMost latest: RecordVersion, _ corrected: (RecordVersion) -> RecordVersion
    ) {
        set(table[slot]?.restamped { min(corrected($0), latest) }, of: slot)
    }
}
