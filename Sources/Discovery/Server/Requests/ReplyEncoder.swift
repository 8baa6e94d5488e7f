internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// Turns answers into replies. Used on the node's queue only.
struct ReplyEncoder: Sendable {
    let log: NodeLog
    /// The shape of `instances` where a request names none.
    let shape: InstancesShape
    let bodies: AnswerBodies

    static let done = body(.done)
    private static let notModified = body(.notModified)

    func encode(_ answer: Answer, to id: RequestID, in turn: inout Turn) {
        let ticket = Ticket(rawValue: id.rawValue)
        switch answer {
        case .done: put(.shared(ReplyEncoder.done), answer, ticket, in: &turn)
        case .notModified: put(.shared(ReplyEncoder.notModified), answer, ticket, in: &turn)
        case .polled, .polledMany: putBody(of: answer, .byZone, ticket, in: &turn)
        // A kept body may have the wrong shape: only the loop knows which one was asked for.
        case .fetchedAll:
            turn.large.append(
                LargeAnswer(ticket: ticket, answer: answer, shape: shape(of: id, in: turn)))
        case .fetched, .fetchedMany, .balanced:
            putBody(of: answer, shape(of: id, in: turn), ticket, in: &turn)
        case .refused(.overloaded, let sentence) where sentence != Node.stoppingSentence:
            refuse(ticket, sentence, in: &turn)
        case .renewed, .senderIsOlder, .senderIsNewer, .unknownHost, .unknownWithData, .unknown,
            .pollUnknown, .zoneUnknown, .nodes, .drained, .drains, .events, .exchanged,
            .refused:
            if !turn.mayWrite(bodies.unwrittenCount(answer, shape)) {
                turn.large.append(LargeAnswer(ticket: ticket, answer: answer, shape: shape))
                return
            }
            let start = turn.bytes.count
            AnswerWriter.append(answer, shape: shape(of: id, in: turn), to: &turn.bytes)
            putWritten(from: start, answer, ticket, in: &turn)
        }
    }

    private func putBody(
        of answer: Answer, _ shape: InstancesShape, _ ticket: Ticket, in turn: inout Turn
    ) {
        if let body = bodies.keptBody(of: answer, shape) {
            return put(.shared(body), answer, ticket, in: &turn)
        }
        if !turn.mayWrite(bodies.unwrittenCount(answer, shape)) {
            turn.large.append(LargeAnswer(ticket: ticket, answer: answer, shape: shape))
            return
        }
        do throws(MemoryShortage) {
            put(.shared(try bodies.body(of: answer, shape)), answer, ticket, in: &turn)
        } catch {
            refuse(ticket, MemoryShortage.sentence, in: &turn)
        }
    }

    /// Adds a reply with the body that was written from `start` on. A large body is moved out of
    /// the turn: a turn keeps the memory that it has grown to, and a slow reader's socket would
    /// need another copy.
    private func putWritten(
        from start: Int, _ answer: Answer, _ ticket: Ticket, in turn: inout Turn
    ) {
        let range = start..<turn.bytes.count
        if range.count <= Turn.copiedBytesMax {
            return put(.bytes(range), answer, ticket, in: &turn)
        }
        defer { turn.bytes.removeSubrange(range) }
        if bodies.memory.isExhausted, !answer.isOfRenewal {
            return refuse(ticket, MemoryShortage.sentence, in: &turn)
        }
        let body = SharedBody(turn.bytes[range], in: bodies.memory)
        put(.shared(body), answer, ticket, in: &turn)
    }

    private func refuse(_ ticket: Ticket, _ sentence: String, in turn: inout Turn) {
        turn.overloads.append(Overload(ticket: ticket, sentence: sentence))
    }

    private func shape(of id: RequestID, in turn: borrowing Turn) -> InstancesShape {
        turn.shapes.isEmpty ? shape : turn.shapes[id] ?? shape
    }

    private func put(
        _ body: Turn.Body, _ answer: Answer, _ ticket: Ticket, in turn: inout Turn
    ) {
        let code = ReplyCode(answer)
        if ticket.loop == turn.loop {
            turn.replies.append(Turn.Reply(ticket: ticket, code: code, body: body))
            return
        }
        let shared =
            switch body {
            case .shared(let shared): shared
            case .bytes(let range): SharedBody(Array(turn.bytes[range]))
            }
        turn.foreign[ticket.loop].append(
            Turn.Reply(ticket: ticket, code: code, body: .shared(shared)))
    }

    private static func body(_ answer: Answer) -> SharedBody {
        var bytes: [UInt8] = []
        AnswerWriter.append(answer, to: &bytes)
        return SharedBody(bytes)
    }
}

extension Answer {
    /// Renewals are never refused, however little memory is left.
    var isOfRenewal: Bool {
        switch self {
        case .renewed, .senderIsOlder, .senderIsNewer: true
        default: false
        }
    }
}
