/// What the store has to write.
extension Registry {
    mutating func trackChanges() {
        (changes.isOn, drains.changes.isOn, traffic.orders.changes.isOn) = (true, true, true)
    }

    /// Has the store write the instance again, because something beside it has changed.
    mutating func markUnsaved(_ slot: Slot) { if changes.isOn { changes.append(self[slot].key) } }

    /// The keys of unsaved records: drains and traffic orders first, then instances.
    mutating func takeChanges() -> [InstanceKey] {
        drains.changes.take() + traffic.orders.changes.take() + changes.take()
    }
}
