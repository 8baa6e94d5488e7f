/// The orders of services that a peer has cancelled. A register at a new address cancels the old
/// one in the same moment, and its node may have missed the orders. That register can arrive after
/// the cancel, so they are kept for it.
struct CancelledOrders {
    struct Entry {
        let key: InstanceKey
        let orders: OrderLog
        /// The version of the cancel.
        let version: Int64
    }

    /// By app, ID and machine. Never walked.
    private var entries: [[UInt8]: Entry] = [:]
    private var order = Queue<[UInt8]>()

    /// The oldest are forgotten.
    private static let countMax = 1_000

    mutating func add(_ entry: Entry, of content: InstanceContent) {
        guard let name = Self.name(entry.key, content) else { return }
        if entries.updateValue(entry, forKey: name) == nil { order.append(name) }
        if order.count > Self.countMax, let oldest = order.popFirst() { entries[oldest] = nil }
    }

    /// The service that this one has replaced. A deregister lies further from the next register.
    func predecessor(of instance: Instance) -> Entry? {
        guard !entries.isEmpty, let name = Self.name(instance.key, instance.content),
            let entry = entries[name], entry.key != instance.key,
            (instance.registered - WallTime(entry.version)).magnitude < Record.reissuesMax
        else { return nil }
        return entry
    }

    private static func name(_ key: InstanceKey, _ content: InstanceContent) -> [UInt8]? {
        guard let ids = ExternalIDs(content), let id = ids.ids.first, let machine = ids.machine
        else { return nil }
        return key.app.packed + id + [UInt8(ascii: "\n")] + machine
    }
}
