/// The last records of instances whose lease ran out here, while another node may have missed their
/// register. If that node goes on hearing the client, the instance comes back as it was registered
/// last, and not as that node has it.
struct LapsedRecords {
    /// Never walked where the order matters: it differs from run to run.
    private var records: [InstanceKey: (record: Record, end: Instant)] = [:]
    /// The oldest first. A key is here once for each time that it was added.
    private var order = Queue<(key: InstanceKey, end: Instant, bytes: Int)>()
    private(set) var byteCount = 0

    /// Some 60,000 usual instances. Beyond that the oldest records are forgotten.
    private static let bytesMax = 32 << 20

    subscript(key: InstanceKey) -> Record? { records.isEmpty ? nil : records[key]?.record }

    /// `end`: when the record is forgotten.
    mutating func add(_ record: Record, until end: Instant) {
        let bytes = record.sizeEstimate + 400
        records[record.key] = (record, end)
        order.append((record.key, end, bytes))
        byteCount += bytes
        expire(at: .min)
    }

    mutating func forget(_ key: InstanceKey) { if !records.isEmpty { records[key] = nil } }

    mutating func restamp(_ redated: (Record) -> Record) {
        records = records.mapValues { (redated($0.record), $0.end) }
    }

    mutating func expire(at now: Instant) {
        while let first = order.first, first.end <= now || byteCount > Self.bytesMax {
            _ = order.popFirst()
            byteCount -= first.bytes
            if records[first.key]?.end == first.end { records[first.key] = nil }
        }
    }

    /// An eviction with the instance that it has ended, for the store.
    func completing(_ eviction: Record?) -> Record? {
        guard var eviction, let last = self[eviction.key], last.version == eviction.version,
            let state = last.state
        else { return eviction }
        eviction.lapsed = .instance(state)
        return eviction
    }
}
