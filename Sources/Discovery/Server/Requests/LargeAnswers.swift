internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// An answer that `Turn.mayWrite` did not let be written in its turn.
struct LargeAnswer: Sendable {
    let ticket: Ticket
    let answer: Answer
    var shape: InstancesShape

    /// Roughly what the answer keeps in memory until it is written, even if all its instances are
    /// removed or replaced meanwhile.
    fileprivate var byteCount: Int {
        switch answer {
        case .fetched(let view), .polled(let view), .balanced(let view, _): view.byteCount
        case .fetchedMany(let views), .polledMany(let views, _):
            views.reduce(0) { $0 + $1.byteCount }
        case .drains(let drains): drains.count * AnswerBodies.drainByteCount
        case .renewed(let instance, _), .senderIsOlder(let instance, _),
            .senderIsNewer(let instance, _):
            instance.content.packed.count
        // The whole registry, of which there is one copy for all.
        default: 0
        }
    }
}

/// Takes replies from any thread to the loops of their requests.
protocol ReplySink: Sendable {
    func send(_ reply: Turn.Reply)
    func refuse(_ overload: Overload)
}

/// Writes and sends large answers outside of the node's queue, where renewals would wait for them.
///
/// Clients that wait for the same bytes share one job. The jobs of different sources take turns, so
/// one that asks for much waits, and nobody else does.
final class LargeAnswers: Sendable {
    /// Writes everything but `fetch/all`. One application takes some hundred milliseconds at most.
    private let applications: WritingLine
    /// Writes `fetch/all`. A million instances take seconds.
    private let everything: WritingLine
    /// For jobs that keep much in memory, in bytes. A waiting job is in no other budget.
    private let heavyJobs: WaitingRoom
    /// For renewals of large instances, in bytes.
    private let renewalJobs: WaitingRoom
    /// For jobs that keep little. One change may give each of thousands of polls its own.
    private let lightJobs = WaitingRoom(for: "answers", size: 65_536)
    /// For jobs that go through the whole registry: one for each query of Prometheus.
    private let registryJobs = WaitingRoom(for: "lists of all instances")

    /// `target`: the queue that does the writing; nil: one of the system.
    init(
        bodies: AnswerBodies, loops: any ReplySink, target: DispatchQueue? = nil
    ) {
        heavyJobs = WaitingRoom(for: "large answers", size: bodies.memory.bytesMax / 8)
        renewalJobs = WaitingRoom(for: "large answers", size: bodies.memory.bytesMax / 8)
        applications = WritingLine("discovery.applications", target, bodies, loops)
        everything = WritingLine("discovery.everything", target, bodies, loops)
    }

    /// Callable from any thread. The ticket's loop sends the reply.
    func send(_ large: LargeAnswer, to source: SourceAddress, percentMax: Int) throws(Rejection) {
        let line = if case .fetchedAll = large.answer { everything } else { applications }
        do throws(Rejection) {
            try line.add(large, from: source) { () throws(Rejection) in
                let (room, weight) = self.room(for: large)
                return try room.enter(from: source, percentMax: percentMax, weight: weight)
            }
        } catch {
            // The lease is renewed already, so the client is told that, without its instance.
            guard case .renewed = large.answer else { throw error }
            line.send(ReplyEncoder.done, ReplyCode(.done), to: [large.ticket])
        }
    }

    private func room(for large: LargeAnswer) -> (WaitingRoom, Int) {
        if large.answer.isOfRenewal { return (renewalJobs, large.byteCount) }
        if case .fetchedAll = large.answer { return (registryJobs, 1) }
        let byteCount = large.byteCount
        return byteCount > Turn.copiedBytesMax ? (heavyJobs, byteCount) : (lightJobs, 1)
    }
}

private final class WritingLine: Sendable {
    /// Identifies the bytes that a job writes. The job keeps its views alive, so no other object
    /// can have their identities.
    private enum Subject: Hashable {
        case everything(InstancesShape)
        case one(ObjectIdentifier, InstancesShape)
        case fetchs([ObjectIdentifier], InstancesShape)
        /// An empty list is a view of its own for each client.
        case polls([ObjectIdentifier], empty: [AppKey], missing: [AppKey])
        case balance(ObjectIdentifier, zone: [UInt8])
        /// The answer to a renewal. Clients that renew the same instance at once may get the same.
        case instance(InstanceKey, version: Int64, ReplyCode)
        case drains(Ticket)

        init(_ large: LargeAnswer) {
            switch large.answer {
            case .fetched(let view), .polled(let view):
                self = .one(ObjectIdentifier(view), large.shape)
            case .fetchedMany(let views):
                self = .fetchs(views.map { ObjectIdentifier($0) }, large.shape)
            case .polledMany(let views, let missing):
                self = .polls(
                    views.filter { !$0.zones.isEmpty }.map { ObjectIdentifier($0) },
                    empty: views.filter(\.zones.isEmpty).map(\.app), missing: missing)
            case .balanced(let view, let zone): self = .balance(ObjectIdentifier(view), zone: zone)
            case .renewed(let instance, _), .senderIsOlder(let instance, _),
                .senderIsNewer(let instance, _):
                self = .instance(instance.key, version: instance.version, ReplyCode(large.answer))
            case .drains: self = .drains(large.ticket)
            default: self = .everything(large.shape)
            }
        }
    }

    private struct Job {
        /// nil: the whole registry, as it is when the job begins.
        var answer: Answer?
        let shape: InstancesShape
        let source: SourceAddress
        let place: WaitingRoom.Place
        var tickets: [Ticket]
    }

    private struct State {
        var order = FairQueue<Subject>()
        var jobs: [Subject: Job] = [:]
        /// The latest copy of the registry. nil if no job needs it.
        var registry: RegistryView?
        var isWorking = false
    }

    private let queue: DispatchQueue
    private let state = Mutex(State())
    private let bodies: AnswerBodies
    private let loops: any ReplySink

    init(
        _ label: String, _ target: DispatchQueue?, _ bodies: AnswerBodies, _ loops: any ReplySink
    ) {
        // Dispatch gives its threads for such work a low priority, so the loops come first on a
        // machine with few cores.
        queue = DispatchQueue(label: label, qos: .background, target: target)
        self.bodies = bodies
        self.loops = loops
    }

    /// `enter` is called only if the answer needs a job of its own.
    func add(
        _ large: LargeAnswer, from source: SourceAddress,
        enter: () throws(Rejection) -> WaitingRoom.Place
    ) throws(Rejection) {
        let subject = Subject(large)
        try state.withLock { state throws(Rejection) in
            var answer: Answer? = large.answer
            if case .fetchedAll(let copy) = large.answer {
                answer = nil
                keepLatest(copy, in: &state)
            }
            if var job = state.jobs.removeValue(forKey: subject) {
                job.tickets.append(large.ticket)
                // This source may have its turn before the one that asked first.
                if source != job.source { state.order.add(subject, from: source, byteCount: 1) }
                state.jobs[subject] = job
                return
            }
            state.jobs[subject] = Job(
                answer: answer, shape: large.shape, source: source, place: try enter(),
                tickets: [large.ticket])
            state.order.add(subject, from: source, byteCount: 1)
            if !state.isWorking { queue.async { [self] in work() } }
            state.isWorking = true
        }
    }

    /// The older copy may have a million rows, so another thread frees it. On `queue` it would wait
    /// until there are no more jobs, and keep instances alive that have been replaced since.
    private func keepLatest(_ copy: RegistryView, in state: inout State) {
        let known = state.registry
        if let known, known === copy { return }
        let isNewer = copy.number > (known?.number ?? -1)
        if isNewer { state.registry = copy }
        let older = isNewer ? known : copy
        DispatchQueue.global().async { withExtendedLifetime(older) {} }
    }

    private func work() {
        while let (answer, job) = next() {
            do throws(MemoryShortage) {
                let body = try bodies.body(of: answer, job.shape)
                send(body, ReplyCode(answer), to: job.tickets)
            } catch {
                for ticket in job.tickets {
                    loops.refuse(Overload(ticket: ticket, sentence: MemoryShortage.sentence))
                }
            }
        }
    }

    private func next() -> (Answer, Job)? {
        // Freed after the lock, because loops wait for it.
        var unused: RegistryView?
        defer { withExtendedLifetime(unused) {} }
        return state.withLock { state in
            while let subject = state.order.next() {
                // The job may be done already, in the turn of another source.
                guard let job = state.jobs.removeValue(forKey: subject) else { continue }
                guard let answer = job.answer ?? state.registry.map({ .fetchedAll($0) }) else {
                    continue
                }
                return (answer, job)
            }
            (unused, state.registry) = (state.registry, nil)
            state.isWorking = false
            return nil
        }
    }

    func send(_ body: SharedBody, _ code: ReplyCode, to tickets: [Ticket]) {
        for ticket in tickets {
            loops.send(Turn.Reply(ticket: ticket, code: code, body: .shared(body)))
        }
    }
}
