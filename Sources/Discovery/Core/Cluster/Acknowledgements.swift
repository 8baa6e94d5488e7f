/// The clients whose writes wait for acknowledgements. A client is answered once every reachable
/// node of the zone has its write, or after `acknowledgementWait`. Writes never wait for an
/// unreachable node. Drains wait for more: see `Node+Drains`.
struct Acknowledgements {
    struct Write {
        let request: RequestID
        /// How many acknowledgements are missing.
        fileprivate var missing: Int
        /// What is known of the answer to an operator who drains an instance; nil for other writes.
        var drain: DrainReport?
    }

    private struct Deadline {
        let number: UInt64
        let time: Int64
    }

    private var waiting: [UInt64: Write] = [:]
    /// The earliest deadline comes first.
    private var deadlines = Queue<Deadline>()
    private var lastNumber: UInt64 = 0

    var count: Int { waiting.count }
    var nextDue: Int64? { deadlines.first?.time }

    /// Returns a number for the client, by which `arrived` finds it.
    mutating func wait(
        _ request: RequestID, for missing: Int, until time: Int64, drain: DrainReport? = nil
    ) -> UInt64 {
        lastNumber += 1
        waiting[lastNumber] = Write(request: request, missing: missing, drain: drain)
        deadlines.insert(Deadline(number: lastNumber, time: time)) { $0.time > time }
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

    /// Keeps a peer that will not get these writes out of the nodes that an operator is told of.
    mutating func noteRefusal(_ numbers: [UInt64], by address: String) {
        for number in numbers { waiting[number]?.drain?.untold.append(address) }
    }

    /// Returns the writes whose clients have waited long enough.
    mutating func expire(at now: Int64) -> [Write] {
        var expired: [Write] = []
        while let first = deadlines.first, first.time <= now || waiting[first.number] == nil {
            _ = deadlines.popFirst()
            if let write = waiting.removeValue(forKey: first.number) { expired.append(write) }
        }
        return expired
    }
}

extension Node {
    /// Tells the other nodes of a client's writes, and answers the client once they have them.
    mutating func tellThenAnswer(_ id: RequestID, _ keys: [InstanceKey], at now: Moment) {
        let wait = cluster.settings.acknowledgementWait
        let missing = wait > 0 ? cluster.peers.count(where: \.isAwaited) * keys.count : 0
        guard missing > 0 else {
            effects.append(.answer(id, .done))
            return tell(keys, from: .client, at: now.monotonic)
        }
        let number = cluster.acknowledgements.wait(
            id, for: missing, until: now.monotonic.addingSaturated(wait))
        tell(keys, from: .client, waiting: number, at: now.monotonic)
    }

    /// Counts an acknowledgement for each number: a peer has the write, or is not waited for any
    /// more.
    mutating func acknowledge(_ numbers: [UInt64]) {
        for write in cluster.acknowledgements.arrived(numbers) {
            effects.append(.answer(write.request, answer(to: write)))
        }
    }

    mutating func expireAcknowledgements(at now: Int64) {
        for write in cluster.acknowledgements.expire(at: now) {
            statistics.acknowledgementsMissed += 1
            effects.append(.answer(write.request, answer(to: write)))
        }
    }

    private func answer(to write: Acknowledgements.Write) -> Outcome {
        write.drain.map { .drained(completed($0)) } ?? .done
    }
}
