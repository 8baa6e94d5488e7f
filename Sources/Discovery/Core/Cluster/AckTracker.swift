/// The clients whose writes wait for acknowledgements. A client gets its response once every
/// reachable node of the zone has its write, or after `acknowledgementWait`. A write without a
/// lease also waits until it is on the disk or at a peer. An operator waits for other zones, and
/// for the disk in any case. Nothing waits for an unreachable node.
struct AckTracker {
    struct Write {
        let request: RequestID
        /// How many acknowledgements of peers are missing.
        var missing = 0
        var storage: Storage
        /// False for a deregistration that has found nothing.
        var isFound = true
        /// After so many acknowledgements, each key of the write is at some peer.
        var copiesNeeded = Int.max
        /// What is known of the response to an operator; nil for other writes.
        var report: (any OperatorReport)?
        fileprivate(set) var storageDeadline = Instant.min

        var isComplete: Bool { missing <= 0 && storage != .awaited }
    }

    private var waiting: [UInt64: Write] = [:]
    private var deadlines = DeadlineQueue<UInt64>()
    private var lastNumber: UInt64 = 0
    /// When a write has last waited for the disk in vain.
    private(set) var lastUnstored = Instant.longAgo

    var count: Int { waiting.count }
    var nextDue: Instant? { deadlines.nextDue }

    /// Returns a number for the client, by which `update` finds it.
    mutating func add(_ write: Write, peersWait: TimeSpan, at now: Instant) -> UInt64 {
        lastNumber += 1
        var write = write
        write.storageDeadline = now.addingSaturated(Storage.waitMax)
        waiting[lastNumber] = write
        let due = write.missing > 0 ? now.addingSaturated(peersWait) : write.storageDeadline
        deadlines.add(lastNumber, due: due)
        return lastNumber
    }

    /// Returns the writes that the change has completed.
    mutating func update(_ numbers: [UInt64], _ change: (inout Write) -> Void) -> [Write] {
        var complete: [Write] = []
        for number in numbers {
            guard var write = waiting[number] else { continue }
            change(&write)
            waiting[number] = write.isComplete ? nil : write
            if write.isComplete { complete.append(write) }
        }
        return complete
    }

    /// The peer will not get these writes, so an operator must not be told that it has them.
    mutating func noteRejection(_ numbers: [UInt64], by address: String) {
        for number in numbers { waiting[number]?.report?.untold.append(address) }
    }

    mutating func noteStoreEmptied() {
        for number in Array(waiting.keys) where waiting[number]?.storage == .reached {
            waiting[number]?.storage = .failed
        }
    }

    /// Ends the waits for peers that are due by `time`. Returns the writes that wait no more.
    mutating func expire(until time: Instant, at now: Instant) -> [Write] {
        var (expired, prolonged) = ([Write](), [(number: UInt64, due: Instant)]())
        // The deadline of a write that is complete goes early, so that it wakes no node.
        while let number = deadlines.first,
            deadlines.popDue(at: waiting[number] == nil ? .max : time) != nil
        {
            guard let write = waiting[number] else { continue }
            if write.storage == .awaited, now < write.storageDeadline {
                waiting[number]?.missing = 0
                prolonged.append((number, write.storageDeadline))
            } else {
                if write.storage == .awaited { lastUnstored = now }
                waiting[number] = nil
                expired.append(write)
            }
        }
        for (number, due) in prolonged { deadlines.add(number, due: due) }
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
