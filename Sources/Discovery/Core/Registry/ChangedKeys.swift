/// Keys whose record has changed since they were taken. Kept only for a node with a store.
struct ChangedKeys {
    var isOn = false
    private var keys: [InstanceKey] = []

    mutating func append(_ key: InstanceKey) { if isOn { keys.append(key) } }

    mutating func take() -> [InstanceKey] {
        if keys.isEmpty { return [] }
        defer { keys = [] }
        return keys
    }
}

extension Registry {
    mutating func trackChanges() { (changes.isOn, drains.changes.isOn) = (true, true) }

    /// Has the store write the instance again, because something beside it has changed.
    mutating func markUnsaved(_ slot: Slot) { if changes.isOn { changes.append(self[slot].key) } }

    /// The drains first.
    mutating func takeChanges() -> [InstanceKey] { drains.changes.take() + changes.take() }
}
