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
