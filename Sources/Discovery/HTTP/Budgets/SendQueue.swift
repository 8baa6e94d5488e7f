/// Replies that get one share of a loop's sending time together, such as the lists of one app.
package struct Flow: Hashable, Sendable {
    private let id: Int

    /// Replies of very different sizes have separate flows, so a delta waits for no whole list.
    package init(topic: Int, byteCount: Int) { id = topic &+ byteCount.leadingZeroBitCount }

    init(_ source: SourceAddress) { id = source.hashValue }
}

/// The writes for which a turn had no room; see `HTTPLimits.turnSentBytesMax`.
///
/// Flows take turns, however many connections each has. Within a flow, replies that have begun go
/// first. So few replies are under way at once, and the delegate can still replace the others. A
/// socket waits here only while it is writable, so a slow reader holds nobody up.
struct SendQueue {
    typealias Write = () -> Void

    fileprivate final class Line {
        let flow: Flow
        var begun = FIFO<Write>()
        var new = FIFO<Write>()
        private var overtakenCount = 0

        /// Otherwise clients that take a byte at a time could keep all new replies from beginning.
        private static let overtakenMax = 64

        init(_ flow: Flow) { self.flow = flow }

        func next() -> Write? {
            overtakenCount += 1
            if overtakenCount <= Self.overtakenMax, let write = begun.popFirst() { return write }
            overtakenCount = 0
            return new.popFirst() ?? begun.popFirst()
        }
    }

    /// A flow's turn ends with the write that passes this work.
    fileprivate static let shareBytes = 256 * 1024
    /// The work of a write besides its bytes.
    fileprivate static let writeWork = 8 * 1024
    private static let encryptionFactor = 3

    /// Includes the line that is being served, which `order` does not.
    fileprivate var lines: [Flow: Line] = [:]
    fileprivate var order = FIFO<Line>()
    /// The work of this turn, in unencrypted bytes.
    fileprivate var work = 0
    /// Whether the caller runs within a `Write`.
    fileprivate(set) var isServing = false

    var isEmpty: Bool { lines.isEmpty }

    mutating func add(to flow: Flow, hasBegun: Bool, _ write: @escaping Write) {
        let line = lines[flow] ?? Line(flow)
        if lines.updateValue(line, forKey: flow) == nil { order.append(line) }
        if hasBegun { line.begun.append(write) } else { line.new.append(write) }
    }

    /// Counts what the socket has taken of `offeredCount` bytes.
    mutating func charge(_ socket: Socket, offeredCount: Int) {
        let count = max(0, offeredCount - (socket.unsent?.count ?? 0))
        work += socket.isEncrypted ? count * Self.encryptionFactor : count
    }

    /// Returns whether writes still wait.
    mutating func endTurn() -> Bool {
        work = 0
        return !isEmpty
    }
}

extension EventLoop {
    /// A reply up to this size never waits. The requests and wake-ups of a turn limit their number.
    static var smallReplyBytesMax: Int { 32 * 1024 }

    /// A stopped loop takes no more turns, and has no heartbeats to serve.
    var hasRoomToSend: Bool { sends.isEmpty && sends.work < limits.turnSentBytesMax || hasStopped }

    /// Whether a reply with this body would begin without a wait.
    package func sendsAtOnce(_ body: SharedBody) -> Bool {
        body.count <= Self.smallReplyBytesMax || sends.isServing || hasRoomToSend
    }

    /// Calls `begin` when the flow may begin one more reply, before a `LoopDelegate.turnEnded`.
    package func whenSending(in flow: Flow, _ begin: @escaping () -> Void) {
        sends.add(to: flow, hasBegun: false, begin)
    }

    func serveSends(workMax: Int) {
        sends.isServing = true
        while sends.work < workMax, let line = sends.order.popFirst() {
            let end = sends.work + SendQueue.shareBytes
            while sends.work < end, let write = line.next() {
                sends.work += SendQueue.writeWork
                write()
            }
            if line.begun.isEmpty, line.new.isEmpty {
                sends.lines[line.flow] = nil
            } else {
                sends.order.append(line)
            }
        }
        sends.isServing = false
    }
}

extension Connection {
    /// Continues the output on a writable socket, now or in the turn of its flow.
    func writeOrQueue() {
        guard let unsent, !unsent.isQueued else { return }
        if loop.hasRoomToSend { return writeUnsent() }
        unsent.isQueued = true
        wake(when: [])
        loop.sends.add(to: unsent.flow ?? Flow(source), hasBegun: true) { [self] in
            guard state == .writing else { return }
            self.unsent?.isQueued = false
            wake(when: .writable)
            writeUnsent()
        }
    }
}

/// Unlike an `ArraySlice`, it frees an element on removal, and with the element its reply.
private struct FIFO<Element> {
    private var incoming: [Element] = []
    /// The first element last.
    private var outgoing: [Element] = []

    var isEmpty: Bool { incoming.isEmpty && outgoing.isEmpty }

    mutating func append(_ element: Element) { incoming.append(element) }

    mutating func popFirst() -> Element? {
        if outgoing.isEmpty {
            swap(&incoming, &outgoing)
            outgoing.reverse()
        }
        return outgoing.popLast()
    }
}
