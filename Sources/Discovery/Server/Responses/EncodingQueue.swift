internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import Dispatch
internal import Synchronization

/// The jobs of one kind of `LargeResponses`, and the queues that do them.
///
/// A job begins in the quick lane. If the line has a limit for that, a job that would pass it
/// moves to the slow lane, which has a thread of its own.
final class EncodingQueue: Sendable {
    /// A job is admitted by its size, so a list that has doubled gets a job of its own.
    private struct Subject: Hashable {
        let response: ResponseSubject
        let sizeClasses: [Int]
    }

    private enum Lane: Int { case quick, slow }

    /// A turn is valid only for the job with its number. The unused turns of a job that many
    /// sources shared would otherwise put the later jobs of that subject before all others.
    private typealias Turn = (subject: Subject, number: Int)

    private struct Job {
        let number: Int
        /// Without its shared view: the job takes the latest one of `scope` when it begins.
        var outcome: Outcome
        let scope: SharedView.Scope?
        /// The job waits once for each, and is done in the first of their turns.
        var sources: Set<SourceAddress>
        let place: WaitingRoom.Place?
        var tickets: [Ticket]
        var lane = Lane.quick
        var wasDeferred = false
    }

    private struct State {
        /// By lane.
        var orders = [RoundRobin<Turn>(), RoundRobin<Turn>()]
        var isWorking = [false, false]
        var lastNumber = 0
        /// Those that wait. Requests that come while a job runs share the next one.
        var jobs: [Subject: Job] = [:]
        /// Those that have moved to the slow lane for the first time, since its last job ended.
        var deferred: [Subject] = []
        /// The latest view of each scope, while jobs wait or run that need it.
        var views: [SharedView.Scope: (view: SharedView, jobCount: Int)] = [:]
    }

    /// By lane.
    private let queues: [DispatchQueue]
    private let quickBytesMax: Int?
    private let state = Mutex(State())
    private let memory: MemoryBudget
    private let sink: LargeResponses.Sink

    init(
        _ label: String, _ qos: DispatchQoS, _ target: DispatchQueue?, _ memory: MemoryBudget,
        _ sink: @escaping LargeResponses.Sink, quickBytesMax: Int? = nil
    ) {
        queues = [label, "\(label).slow"].map {
            DispatchQueue(label: $0, qos: qos, target: target)
        }
        (self.memory, self.sink, self.quickBytesMax) = (memory, sink, quickBytesMax)
    }

    /// `enter` is called only if the response needs a job of its own.
    func add<Failure>(
        _ outcome: Outcome, _ encoder: AnyEncoder, gzip: Bool, _ ticket: Ticket,
        from source: SourceAddress,
        enter: () throws(Failure) -> WaitingRoom.Place?
    ) throws(Failure) {
        var rest = outcome
        let view = SharedView(takingFrom: &rest)
        let subject = Subject(
            response: ResponseSubject(rest, view?.scope, encoder, gzip: gzip, ticket),
            sizeClasses: rest.lists.map(\.byteCount.leadingZeroBitCount))
        try state.withLock { [rest] state throws(Failure) in
            if var job = state.jobs.removeValue(forKey: subject) {
                if let view { keepLatest(view, forJobs: 0, in: &state) }
                job.outcome.takeLaterLists(from: rest)
                job.tickets.append(ticket)
                if job.sources.insert(source).inserted {
                    enqueue((subject, job.number), job.lane, for: [source], in: &state)
                }
                state.jobs[subject] = job
                return
            }
            state.lastNumber += 1
            state.jobs[subject] = Job(
                number: state.lastNumber, outcome: rest, scope: view?.scope, sources: [source],
                place: try enter(), tickets: [ticket])
            if let view { keepLatest(view, forJobs: 1, in: &state) }
            enqueue((subject, state.lastNumber), .quick, for: [source], in: &state)
        }
    }

    private func enqueue(
        _ turn: Turn, _ lane: Lane, for sources: Set<SourceAddress>, in state: inout State
    ) {
        for source in sources {
            state.orders[lane.rawValue].add(turn, from: source)
        }
        if exchange(&state.isWorking[lane.rawValue], with: true) { return }
        queues[lane.rawValue].async { [self] in work(in: lane) }
    }

    /// The older view may have a million rows, so another thread frees it. In a lane it would wait
    /// until there are no more jobs, and keep instances alive that have been replaced since.
    private func keepLatest(_ view: SharedView, forJobs count: Int, in state: inout State) {
        let (known, jobCount) = state.views[view.scope] ?? (view, 0)
        let (older, newer) = view.number > known.number ? (known, view) : (view, known)
        state.views[view.scope] = (newer, jobCount + count)
        if older.number == newer.number { return }
        DispatchQueue.global().async { withExtendedLifetime(older) {} }
    }

    private func work(in lane: Lane) {
        while let (subject, job, outcome) = next(in: lane) {
            let (encoder, gzip) = (subject.response.encoder, subject.response.gzip)
            var response: Response?
            do {
                response = try Responder.encode(
                    outcome, with: encoder, gzip: gzip, in: memory,
                    changedBytesMax: lane == .quick ? quickBytesMax : nil)
                if response == nil {
                    moveToSlowLane(job, of: subject)
                    continue
                }
            } catch {
                response = nil
            }
            finish(job, of: subject)
            let encoded = response.map {
                EncodedResponse($0, to: outcome, with: encoder, gzip: gzip, for: job.tickets[0])
            }
            for ticket in job.tickets { sink(encoded, ticket) }
        }
    }

    private func next(in lane: Lane) -> (Subject, Job, Outcome)? {
        state.withLock { state in
            // A job may be done already, in the turn of another source, or have moved.
            var order = exchange(&state.orders[lane.rawValue], with: RoundRobin())
            let turn = order.next { subject, number in
                state.jobs[subject].map { $0.number == number && $0.lane == lane } ?? false
            }
            state.orders[lane.rawValue] = order
            guard let subject = turn?.subject, let job = state.jobs.removeValue(forKey: subject)
            else {
                state.isWorking[lane.rawValue] = false
                return nil
            }
            let view = job.scope.flatMap { state.views[$0]?.view }
            return (subject, job, view?.outcome(from: job.outcome) ?? job.outcome)
        }
    }

    /// Takes along the requests that have come for the same bytes meanwhile.
    private func moveToSlowLane(_ job: Job, of subject: Subject) {
        state.withLock { state in
            var job = job
            if let later = state.jobs[subject] {
                job.outcome.takeLaterLists(from: later.outcome)
                job.tickets += later.tickets
                job.sources.formUnion(later.sources)
                _ = releaseView(of: later, in: &state)
            }
            if !job.wasDeferred { state.deferred.append(subject) }
            (job.lane, job.wasDeferred) = (.slow, true)
            state.jobs[subject] = job
            enqueue((subject, job.number), .slow, for: job.sources, in: &state)
        }
    }

    /// A job may have been deferred only because this one had its list. So those that were deferred
    /// meanwhile try the quick lane once more, and so does the next job for the same bytes.
    private func finish(_ job: Job, of subject: Subject) {
        // The view is freed after the lock, because loops wait for that.
        _ = state.withLock { state in
            for other in job.lane == .slow ? [subject] + exchange(&state.deferred, with: []) : [] {
                guard let waiting = state.jobs[other], waiting.lane == .slow else { continue }
                state.jobs[other]?.lane = .quick
                enqueue((other, waiting.number), .quick, for: waiting.sources, in: &state)
            }
            return releaseView(of: job, in: &state)
        }
    }

    /// Returns the view if no other job needs it.
    private func releaseView(of job: Job, in state: inout State) -> SharedView? {
        guard let scope = job.scope else { return nil }
        state.views[scope]?.jobCount -= 1
        return state.views[scope]?.jobCount == 0
            ? state.views.removeValue(forKey: scope)?.view : nil
    }
}
