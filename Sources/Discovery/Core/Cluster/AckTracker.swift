/// The clients whose writes wait for acknowledgements. A client gets its response once every
/// reachable node of the zone has its write, or after `acknowledgementWait`. An operator also waits
/// for other zones and for the store. Nothing waits for an unreachable node.
struct AckTracker {
    struct Write {
        let request: RequestID
        /// How many acknowledgements are missing.
        fileprivate var missing: Int
        /// What is known of the response to an operator; nil for other writes.
        var report: (any OperatorReport)?
    }

    private var waiting: [UInt64: Write] = [:]
    private var deadlines = DeadlineQueue<UInt64>()
    private var lastNumber: UInt64 = 0

    var count: Int { waiting.count }
    var nextDue: Instant? { deadlines.nextDue }

    /// Returns a number for the client, by which `arrived` finds it.
    mutating func wait(
        _ request: RequestID, for missing: Int, until time: Instant,
        report: (any OperatorReport)? = nil
    ) -> UInt64 {
        lastNumber += 1
        waiting[lastNumber] = Write(request: request, missing: missing, report: report)
        deadlines.add(lastNumber, due: time)
        return lastNumber
    }

    /// Counts one acknowledgement for each of the numbers. Returns the writes for which none is
    /// missing any more.
    mutating func arrived(_ numbers: [UInt64]) -> [Write] {
        var complete: [Write] = []
        for number in numbers {
            guard var write = waiting[number] else { continue }
            write.missing -= 1
            waiting[number] = write.missing > 0 ? write : nil
            if write.missing <= 0 { complete.append(write) }
        }
        return complete
    }

    /// The peer will not get these writes, so an operator must not be told that it has them.
    mutating func noteRejection(_ numbers: [UInt64], by address: String) {
        for number in numbers { waiting[number]?.report?.untold.append(address) }
    }

    mutating func noteStored(_ numbers: [UInt64]) {
        for number in numbers { waiting[number]?.report?.isStored = true }
    }

    mutating func noteStoreEmptied() {
        for number in Array(waiting.keys) where waiting[number]?.report?.isStored == true {
            waiting[number]?.report?.isStored = false
        }
    }

    /// Returns the writes whose clients have waited long enough.
    mutating func expire(at now: Instant) -> [Write] {
        var expired: [Write] = []
        // The deadline of a write that is complete goes early, so that it wakes no node.
        while let number = deadlines.first,
            deadlines.popDue(at: waiting[number] == nil ? .max : now) != nil
        {
            if let write = waiting.removeValue(forKey: number) { expired.append(write) }
        }
        return expired
    }
}

/// The response to an operator, which says where the write has arrived.
protocol OperatorReport: Sendable {
    var told: [String] { get set }
    var untold: [String] { get set }
    var isStored: Bool? { get set }
    /// A peer knows of the write once none of these waits for it.
    var keys: [InstanceKey] { get }
    var outcome: Outcome { get }
}

extension DrainReport: OperatorReport {
    var keys: [InstanceKey] { [key.drain, key] }
    var outcome: Outcome { .drained(self) }
}

extension TrafficReport: OperatorReport {
    var keys: [InstanceKey] { [entry.subject.key] }
    var outcome: Outcome { .steered(self) }
}
