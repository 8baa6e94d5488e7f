internal import DiscoveryCore
internal import DiscoveryGoNodes
internal import DiscoveryHTTP
internal import DiscoveryWire

/// The state that the request handlers of all loops share.
struct HandlerContext: Sendable {
    let queue: NodeQueue
    let loops: [LoopHandle]
    let admin: AdminPages
    /// Its position in the loops' configuration; nil: there is none.
    let adminListener: Int?
    let heads: ReplyHeads
    let large: LargeAnswers
    /// Decides which callers may write as a node does.
    let peers: PeerGuard
    /// Decides which clients may write and read which apps.
    let rights: Rights
    let audit: AuditLog
    /// nil: without TLS.
    let tls: FileWatcher<FileSet<NodeTLS>>?
    let wire: WireSettings
    let stalls = StallWatch()
    let backlogs = BacklogRooms()
    /// One per loop, in the order of `loops`.
    let counts: [RequestCounts]
    let rates: [ClientRates]
    let id: NodeID
    let goNodes: GoSettings

    /// Hands the loops what a turn has left for them: replies, and answers that have to be written.
    func post(_ turn: borrowing Turn) {
        for (loop, replies) in zip(loops, turn.foreign) where !replies.isEmpty {
            loop.tell { $0.write(foreign: replies) }
        }
        for answer in turn.large { loops[answer.ticket.loop].tell { $0.write(answer) } }
        for overload in turn.overloads { loops.refuse(overload) }
    }

    func makeCaller(_ loop: EventLoop) -> PeerCaller {
        PeerCaller(
            loop: loop, node: id, token: peers.ownToken, tls: tls, limits: wire.limits,
            settings: goNodes)
    }
}

extension [LoopHandle]: ReplySink {
    func send(_ reply: Turn.Reply) { self[reply.ticket.loop].tell { $0.write(foreign: [reply]) } }

    func refuse(_ overload: Overload) {
        self[overload.ticket.loop].tell {
            $0.refuse(overload.ticket, Rejection(overload.sentence, refusal: .overloaded))
        }
    }
}
