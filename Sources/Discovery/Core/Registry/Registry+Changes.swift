/// What the store has to write.
extension Registry {
    mutating func trackChanges() {
        (changes.isOn, traffic.rules.changes.isOn) = (true, true)
    }

    /// Has the store write the instance again, because something beside it has changed.
    mutating func markUnsaved(_ slot: Slot) { if changes.isOn { changes.append(self[slot].key) } }

    /// The keys of unsaved records: drains and traffic rules first, then instances.
    mutating func takeChanges() -> [InstanceKey] {
        traffic.rules.changes.take() + changes.take()
    }
}
