/// A queue of requests that may take milliseconds each. A step carries out a few of them, so that
/// renewals are served in between. `Batch.places` limits how many wait.
struct WorkQueue<Work> {
    private var waiting: [RequestID: (work: Work, permit: (any Sendable)?)] = [:]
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

    mutating func next() -> (id: RequestID, work: Work, permit: (any Sendable)?)? {
        while let id = order.popFirst() {
            if let (work, permit) = waiting.removeValue(forKey: id) { return (id, work, permit) }
        }
        return nil
    }
}

/// The requests that wait in a `WorkQueue`, by kind. Each kind gets its share of a step.
struct WorkQueues {
    /// How many bytes are copied and compared in about a millisecond.
    static let bytesPerStep = 512 * 1024
    /// The cost of one look-up, in bytes that could be copied meanwhile.
    static let bytesPerLookUp = 256

    var sets = WorkQueue<SetRequest>()
    var entries = WorkQueue<Entries>()
    var questions = WorkQueue<Question>()

    /// A search through all events or consumers.
    enum Question {
        case why(EventQuery)
        case consumers(ConsumerQuery)
        case peerEvents(EventQuery)
        case eventSync([EventPosition])
        case peerConsumers(ConsumerFilter)
    }

    @inline(__always)
    var isEmpty: Bool { sets.isEmpty && entries.isEmpty && questions.isEmpty }

    mutating func clientLeft(_ id: RequestID) {
        sets.clientLeft(id)
        entries.clientLeft(id)
        questions.clientLeft(id)
    }
}
