/// A queue of requests that may take milliseconds each. A step carries out a few of them, so that
/// renewals are answered in between. `Batch.places` limits how many wait.
struct Backlog<Work> {
    private var waiting: [RequestID: (work: Work, place: (any Sendable)?)] = [:]
    /// In the order of arrival. Requests that are not in `waiting` are skipped: their client left.
    private var order = Queue<RequestID>()

    var isEmpty: Bool { order.isEmpty }

    mutating func add(_ work: Work, for id: RequestID, of batch: borrowing Batch) {
        waiting[id] = (work, batch.places[id])
        order.append(id)
    }

    mutating func clientLeft(_ id: RequestID) {
        if !waiting.isEmpty { waiting[id] = nil }
    }

    mutating func next() -> (id: RequestID, work: Work, place: (any Sendable)?)? {
        while let id = order.popFirst() {
            if let (work, place) = waiting.removeValue(forKey: id) { return (id, work, place) }
        }
        return nil
    }
}

extension Node {
    mutating func workOff(at now: Moment) {
        var byteCount = 0
        while byteCount < Node.backlogBytesPerStep, let (id, setting, _) = sets.next() {
            byteCount += set(id, setting, at: now)
        }
        byteCount = 0
        while byteCount < Node.backlogBytesPerStep, let (id, asked, _) = comparisons.next() {
            let differences = differences(from: asked.entries, at: now)
            effects.append(.answer(id, .exchanged(.entries(differences), asked.version)))
            byteCount += asked.entries.instances.count * Node.bytesPerLookUp
            byteCount += differences.records.reduce(0) { $0 + $1.sizeEstimate }
        }
        byteCount = 0
        while byteCount < Node.backlogBytesPerStep,
            let (id, question, place) = eventQuestions.next()
        {
            answer(id, question, place, at: now)
            byteCount += Node.backlogBytesPerStep / 2
        }
    }

    /// How many bytes are copied and compared in about a millisecond.
    private static let backlogBytesPerStep = 512 * 1024
    /// The cost of one look-up, in bytes that could be copied meanwhile.
    static let bytesPerLookUp = 256
}
