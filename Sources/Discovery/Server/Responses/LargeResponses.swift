internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// Encodes large responses away from the loops, where renewals would wait for them.
///
/// Clients that wait for the same bytes share one job. The jobs of different sources take turns, so
/// one that asks for much waits, and nobody else does.
final class LargeResponses: Sendable {
    /// Takes a response to the loop of its request, from any thread. Nil: the memory ran out.
    typealias Sink = @Sendable (Response?, Ticket) -> Void

    /// For all but snapshots of the registry. One app takes some hundred milliseconds at most.
    private let apps: EncodingLine
    /// For snapshots. A million instances take seconds.
    private let everything: EncodingLine
    /// For the dashboard, so that neither it nor the readers of everything wait for the other.
    private let inspections: EncodingLine
    /// A catalog may take seconds, which consumers of single apps must not wait for.
    private let catalogs: EncodingLine
    /// For jobs that keep much in memory, in bytes. A waiting job is in no other budget.
    private let heavyJobs: WaitingRoom
    /// For renewals of large instances, in bytes.
    private let renewalJobs: WaitingRoom
    /// For jobs that keep little. One change may give each of thousands of polls its own.
    private let lightJobs = WaitingRoom(for: "answers", size: lightJobsMax)
    static let lightJobsMax = 65_536
    /// For jobs that go through the whole registry: one for each encoder.
    private let registryJobs = WaitingRoom(for: "lists of all instances")
    /// Each inspection also keeps drains and events.
    private let inspectionJobs = WaitingRoom(for: "inspections", size: 64)

    /// `target`: the queue that does the encoding; nil: one of the system.
    init(memory: MemoryBudget, target: DispatchQueue? = nil, sink: @escaping Sink) {
        heavyJobs = WaitingRoom(for: "large answers", size: memory.bytesMax / 8)
        renewalJobs = WaitingRoom(for: "large answers", size: memory.bytesMax / 8)
        apps = EncodingLine("discovery.applications", target, memory, sink)
        catalogs = EncodingLine("discovery.catalogs", target, memory, sink)
        everything = EncodingLine("discovery.everything", target, memory, sink)
        inspections = EncodingLine("discovery.inspections", target, memory, sink)
    }

    /// Throws if there is no room for the job. Callable from any thread.
    func add(
        _ outcome: Outcome, with encoder: AnyEncoder, gzip: Bool = false, for ticket: Ticket,
        from source: SourceAddress, percentMax: Int
    ) throws(Rejection) {
        let line =
            switch outcome {
            case .everything: everything
            case .inspection: inspections
            case .catalog: catalogs
            default: apps
            }
        try line.add(outcome, encoder, gzip: gzip, ticket, from: source) { () throws(Rejection) in
            let (room, weight) = self.room(for: outcome)
            return try room.enter(from: source, percentMax: percentMax, weight: weight)
        }
    }

    private func room(for outcome: Outcome) -> (WaitingRoom, Int) {
        let byteCount = outcome.byteCount
        return switch outcome {
        case .renewed, .senderIsOlder, .senderIsNewer: (renewalJobs, byteCount)
        case .everything: (registryJobs, 1)
        case .inspection: (inspectionJobs, 1)
        default: byteCount > ResponseBody.smallBytesMax ? (heavyJobs, byteCount) : (lightJobs, 1)
        }
    }
}

private final class EncodingLine: Sendable {
    /// Identifies the bytes that a job writes. The job keeps its views alive, so no other object
    /// can have their identities.
    private struct Subject: Hashable {
        enum Content: Hashable {
            case everything
            case catalog(ObjectIdentifier)
            /// An empty list is a view of its own for each client.
            case apps([ObjectIdentifier], empty: [EmptyList], missing: [MissingApp])
            /// Clients that renew the same instance at once may get the same.
            case instance(InstanceKey, version: Int64, status: Int)
            case unshared(Ticket)
        }

        struct EmptyList: Hashable {
            let app: AppKey
            let latest: Int64
        }

        let content: Content
        let encoder: AnyEncoder
        let gzip: Bool

        init(_ outcome: Outcome, _ encoder: AnyEncoder, gzip: Bool, _ ticket: Ticket) {
            (self.encoder, self.gzip) = (encoder, gzip)
            content =
                switch outcome {
                case .everything: .everything
                case .catalog(let view): .catalog(ObjectIdentifier(view))
                case .apps(let views, let missing):
                    .apps(
                        views.filter { $0.byteCount > 0 }.map { ObjectIdentifier($0) },
                        empty: views.filter { $0.byteCount == 0 }.map {
                            EmptyList(app: $0.app, latest: $0.latest)
                        }, missing: missing)
                case .renewed(let instance, _), .senderIsOlder(let instance, _),
                    .senderIsNewer(let instance, _):
                    .instance(instance.key, version: instance.version, status: outcome.httpStatus)
                default: .unshared(ticket)
                }
        }
    }

    private struct Job {
        /// Without its snapshot of the registry: the job takes the latest one when it begins.
        let outcome: Outcome
        let encoder: AnyEncoder
        let gzip: Bool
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

    private static let noRegistry = RegistryView(rows: [])

    private let queue: DispatchQueue
    private let state = Mutex(State())
    private let memory: MemoryBudget
    private let sink: LargeResponses.Sink

    init(
        _ label: String, _ target: DispatchQueue?, _ memory: MemoryBudget,
        _ sink: @escaping LargeResponses.Sink
    ) {
        // Dispatch gives its threads for such work a low priority, so the loops come first on a
        // machine with few cores.
        queue = DispatchQueue(label: label, qos: .background, target: target)
        self.memory = memory
        self.sink = sink
    }

    /// `enter` is called only if the response needs a job of its own.
    func add(
        _ outcome: Outcome, _ encoder: AnyEncoder, gzip: Bool, _ ticket: Ticket,
        from source: SourceAddress,
        enter: () throws(Rejection) -> WaitingRoom.Place
    ) throws(Rejection) {
        let subject = Subject(outcome, encoder, gzip: gzip, ticket)
        try state.withLock { state throws(Rejection) in
            if let copy = outcome.registry { keepLatest(copy, in: &state) }
            if var job = state.jobs.removeValue(forKey: subject) {
                job.tickets.append(ticket)
                // This source may have its turn before the one that asked first.
                if source != job.source { state.order.add(subject, from: source, byteCount: 1) }
                state.jobs[subject] = job
                return
            }
            state.jobs[subject] = Job(
                outcome: outcome.replacingRegistry(by: Self.noRegistry), encoder: encoder,
                gzip: gzip,
                source: source, place: try enter(), tickets: [ticket])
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
        while let (outcome, job) = next() {
            let response: Response?
            do {
                response = try Responder.encode(
                    outcome, with: job.encoder, gzip: job.gzip, in: memory)
            } catch {
                response = nil
            }
            for ticket in job.tickets { sink(response, ticket) }
        }
    }

    private func next() -> (Outcome, Job)? {
        // Freed after the lock, because loops wait for it.
        var unused: RegistryView?
        defer { withExtendedLifetime(unused) {} }
        return state.withLock { state in
            while let subject = state.order.next() {
                // The job may be done already, in the turn of another source.
                guard let job = state.jobs.removeValue(forKey: subject) else { continue }
                return (state.registry.map(job.outcome.replacingRegistry) ?? job.outcome, job)
            }
            (unused, state.registry) = (state.registry, nil)
            state.isWorking = false
            return nil
        }
    }
}
