internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import Dispatch
internal import Synchronization

/// Owns the `Node`, which is used on one serial queue and nowhere else.
///
/// An actor whose executor is that queue, so the compiler checks the isolation. Nothing here
/// awaits: a turn runs to its end before the next one begins. Loops call `run` once per turn and
/// wait for it, so a reply leaves in the turn that its request came in.
actor NodeQueue {
    nonisolated private let executor: QueueExecutor
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        unsafe executor.asUnownedSerialExecutor()
    }

    private var node: Node
    private let log: NodeLog
    /// Called on this queue when the node's port is to be opened.
    private let onOpening: @Sendable (ListenerOpener.Cause) -> Void
    private let store: StoreWriter
    private let waiting = Atomic(false)
    /// Empty between turns. Kept to reuse its memory.
    private var effects: [Effect] = []
    private let memory: MemoryBudget
    /// The bytes of the node that are charged to `memory`.
    private var chargedBytes = 0
    /// The earliest time at which the cached views may be dropped again, monotonic.
    private var nextDrop = Instant.min
    /// The time that all turns have taken.
    private var busyNanoseconds: UInt64 = 0
    private static let dropPause = 100 * TimeSpan.millisecond

    init(
        node: consuming Node, log: NodeLog, memory: MemoryBudget,
        store: StoreWriter, onOpening: @escaping @Sendable (ListenerOpener.Cause) -> Void
    ) {
        self.memory = memory
        executor = QueueExecutor(label: "discovery.node")
        self.node = node
        self.log = log
        self.store = store
        self.onOpening = onOpening
    }

    /// From `Effect.waiting` until `Effect.joined`.
    nonisolated var isWaiting: Bool { waiting.load(ordering: .relaxed) }

    /// Applies a loop's turn, leaves the outcomes in it and returns the node's next deadline.
    /// Callable from any thread, but not on the node's queue.
    nonisolated func run(_ turn: inout Turn, at now: Moment) -> Instant? {
        var due: Instant?
        // The variant of `sync` that returns a value allocates more.
        executor.queue.sync { () -> Void in due = Self.applyOnQueue(self, &turn, now) }
        return due
    }

    /// `apply` without its isolation, so only for a caller that is on the queue. `assumeIsolated`
    /// makes the same cast, after two allocations and a thousand instructions of checks.
    private static let applyOnQueue = unsafe unsafeBitCast(
        { $0.apply(&$1, at: $2) } as @Sendable (isolated NodeQueue, inout Turn, Moment) -> Instant?,
        to: (@Sendable (NodeQueue, inout Turn, Moment) -> Instant?).self)

    /// The node's state for `/metrics`, for `/readyz` and for the end of `Daemon`.
    nonisolated func report(at now: Moment) -> NodeReport {
        executor.queue.sync { assumeIsolated { $0.node.report(at: now) } }
    }

    nonisolated var busyTime: UInt64 {
        executor.queue.sync { assumeIsolated { $0.busyNanoseconds } }
    }

    /// Lends the node to an admin page. What is done with it may take a fraction of a millisecond.
    nonisolated func look<Value: Sendable>(_ read: @Sendable (inout Node) -> Value) -> Value {
        executor.queue.sync { assumeIsolated { read(&$0.node) } }
    }

    private func apply(_ turn: inout Turn, at now: Moment) -> Instant? {
        let start = Clocks.monotonic
        defer { busyNanoseconds &+= Clocks.monotonic &- start }
        node.step(turn.batch, at: now, effects: &effects)
        for effect in effects {
            switch effect {
            case .answer(let id, let outcome): turn.add(outcome, for: id)
            case .call(let call): turn.networkWork.calls.append(call)
            case .probe(let probe): turn.networkWork.probes.append(probe)
            case .check(let run): turn.networkWork.checks.append(run)
            case .waiting: open(as: .waiting)
            case .joined: open(as: .joined)
            case .judged(let verdict): store.follow(verdict)
            case .save(let transaction): store.write(transaction)
            case .note(let note): log.tell(note)
            }
        }
        effects.removeAll(keepingCapacity: true)
        balanceMemory(at: now.monotonic)
        return node.nextDeadline
    }

    private func open(as cause: ListenerOpener.Cause) {
        waiting.store(cause == .waiting, ordering: .relaxed)
        onOpening(cause)
    }

    private func balanceMemory(at now: Instant) {
        let byteCount = node.byteCount
        if byteCount != chargedBytes {
            memory.charge(byteCount - chargedBytes)
            chargedBytes = byteCount
        }
        if memory.isTight, nextDrop <= now {
            nextDrop = now + NodeQueue.dropPause
            node.dropViews()
        }
    }
}

private final class QueueExecutor: SerialExecutor {
    let queue: DispatchQueue

    init(label: String) { queue = DispatchQueue(label: label) }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { unsafe job.runSynchronously(on: self.asUnownedSerialExecutor()) }
    }

    func checkIsolated() { dispatchPrecondition(condition: .onQueue(queue)) }
}
