internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryStore
internal import Dispatch
internal import Synchronization

/// Hands a node its store, and writes the node's transactions one after the other, on a queue of
/// its own.
final class StoreWriter: Sendable {
    /// After a failure the way begins anew, because the verdict may be another by the next attempt.
    private enum Stage: Equatable {
        case unread
        /// The node has been told of the store, and may be asking its seeds.
        case found
        case judged(StoreVerdict)
        /// The node has been given what the store holds.
        case loaded
    }

    private struct State {
        /// Nil without a folder, and after `close`.
        var store: Store?
        var stage = Stage.unread
        /// Whether the node has been told to start.
        var hasStarted = false
        /// The transaction that is still to be written.
        var pending: Transaction?
    }

    /// Whether there is a store.
    let isOpen: Bool
    private let state: Mutex<State>
    private let health: StoreHealth
    private let queue = DispatchQueue(label: "discovery.store")
    private let tell = CallbackSlot<@Sendable (Input) -> Void>()
    private let isStopping = Atomic(false)

    /// A full disk is tried again this often.
    private static let retryPause = DispatchTimeInterval.seconds(10)
    /// Beside a busy node, the store asks for a pause of 19 times its processor time, so it takes a
    /// twentieth of a core as long as that is enough.
    private static let pauseFactor: Int64 = 19
    /// After a transaction with fewer rows, further changes gather for a moment to share a sync.
    private static let fewRows = 500
    private static let gatheringTime = 50 * TimeSpan.millisecond

    private static let partsWaitingMax = 4
    private static let closingTime = DispatchTimeInterval.seconds(8)

    /// Throws only if another process uses the folder.
    init(settings: StoreSettings, logger: Logger) throws(StoreInUse) {
        let health = StoreHealth(folder: settings.folder, logger: logger)
        self.health = health
        isOpen = !settings.folder.isEmpty
        let store =
            isOpen ? try Store(folder: settings.folder) { health.note($0) } : nil
        state = Mutex(State(store: store))
    }

    var failuresTotal: UInt64 { health.failuresTotal }
    /// Whether the last attempt to read or write has succeeded.
    var isWorking: Bool { health.isWorking }
    /// Whether a write has been waiting for the disk for a long time.
    var isHung: Bool { health.isHung }
    var isDiskFull: Bool { health.isDiskFull }

    /// Whether the store lacks records that it once had.
    var isLost: Bool { health.isLost }

    var hasRefusedFile: Bool { health.hasRefusedFile }

    /// Whether the node may lack records that its store holds or has held. Waits for a write.
    var mayWithholdRecords: Bool {
        isLost || state.withLock { $0.store != nil && $0.stage != .loaded }
    }

    /// Throws if the store is of another cluster. `start` reports a store that cannot be read.
    func checkName(_ name: String) throws(ForeignStore) {
        let head = state.withLock { state -> Transaction? in
            do { return try state.store?.head() } catch { return nil }
        }
        guard let head,
            case .foreign(let other) = StoreVerdict(
                on: head, clusterName: name, now: Clocks.now.wall, StoreVerdict.Hearing())
        else { return }
        throw ForeignStore(folder: health.folder, name: other, ownName: name)
    }

    /// Has the node judge the store, hands it what the store holds, and tells it to start. Later
    /// says when a transaction is written. `tell` is called on one thread at a time.
    func start(tell: @escaping @Sendable (Input) -> Void) {
        guard isOpen else { return tell(.started) }
        self.tell.function = tell
        health.inspectFolder()
        repeatEvery(milliseconds: 5_000, "disk") { [weak self] in
            self?.health.inspectFolder()
            self?.queue.async { [weak self] in self?.lookForMarker() }
        }
        queue.async { [self] in startNode() }
    }

    func follow(_ verdict: StoreVerdict) {
        queue.async { [self] in
            state.withLock { $0.stage = .judged(verdict) }
            if state.withLock({ $0.hasStarted }) { attempt() } else { startNode() }
        }
    }

    func write(_ transaction: Transaction) {
        queue.async { [self] in
            state.withLock { $0.pending = transaction }
            attempt()
        }
    }

    /// Tries a failed transaction once more, and waits for that. No later one is retried.
    func hurry() {
        isStopping.store(true, ordering: .relaxed)
        if !isWorking { queue.sync { attempt() } }
    }

    /// Waits until the node has heard of the transaction under way, unless the disk hangs. Leaves
    /// one tidy file behind.
    func close() {
        let closed = DispatchSemaphore(value: 0)
        queue.async { [self] in
            state.withLock { $0.store = nil }
            closed.signal()
        }
        _ = closed.wait(timeout: .now() + StoreWriter.closingTime)
    }

    private func lookForMarker() { if health.lookForMarker() { say(.storeLost(health.isLost)) } }

    private func startNode() {
        if isStopping.load(ordering: .relaxed) { return }
        do {
            guard try advance(inParts: true) else { return }
        } catch {
            health.cannotStart(error)
            say(.storeFailed)
        }
        state.withLock { $0.hasStarted = true }
        lookForMarker()
        say(.started)
    }

    /// Returns whether the store is loaded. If not, `follow` comes next. Only the first attempt is
    /// `inParts`, so that the parts of failed attempts do not add up.
    private func advance(inParts: Bool) throws(StoreError) -> Bool {
        let input = try state.withLock { state throws(StoreError) -> Input? in
            guard let store = state.store, state.stage != .loaded, state.stage != .found else {
                return nil
            }
            let stage = exchange(&state.stage, with: .unread)
            if stage == .unread, let head = try store.head() {
                state.stage = .found
                return .storeFound(head)
            }
            if case .judged(let verdict) = stage, let cause = verdict.refusal {
                try store.refuse(because: cause)
                health.inspectFolder()
            }
            let stored = try load(store, inParts: inParts)
            state.stage = .loaded
            return .restored(stored)
        }
        // The node asks for all tombstones if it knows of a loss when it gets the last part.
        if input != nil { lookForMarker() }
        if let input { say(input) }
        return state.withLock { $0.stage == .loaded }
    }

    /// The node merges one part while the next ones are read. Returns the last part.
    private func load(_ store: Store, inParts: Bool) throws(StoreError) -> Transaction? {
        let merging = DispatchQueue(label: "discovery.restore")
        let room = DispatchSemaphore(value: StoreWriter.partsWaitingMax)
        defer { merging.sync {} }
        let takePart = { [self] (part: Transaction) in
            room.wait()
            merging.async { [self] in
                say(.restored(part))
                room.signal()
            }
        }
        return try store.load(takePart: inParts ? takePart : nil)
    }

    private func attempt() {
        health.write.begin()
        defer { health.write.end() }
        do throws(StoreError) {
            guard state.withLock({ $0.hasStarted }), try advance(inParts: false) else { return }
            let (mayMark, rowCount) = state.withLock {
                ($0.pending?.startsOver == true, $0.pending?.rows.count ?? 0)
            }
            let start = ProcessorUse.now
            let written = try state.withLock { state throws(StoreError) -> Store.Written? in
                guard let pending = state.pending else { return nil }
                let written = try state.store?.write(pending)
                state.pending = nil
                return written
            }
            guard let written else { return }
            health.succeeded()
            if mayMark || written == .emptied || health.isLost { lookForMarker() }
            let use = ProcessorUse.now - start
            let rest = use.others > use.wall / 2 ? use.own * StoreWriter.pauseFactor : 0
            let gathering = rowCount < StoreWriter.fewRows ? StoreWriter.gatheringTime : .zero
            let pause = max(TimeSpan(nanoseconds: rest), gathering)
            say(.saved(isEmpty: written == .emptied, pause: pause))
        } catch {
            health.failed(error)
            say(.storeFailed)
            if isStopping.load(ordering: .relaxed) { return }
            queue.asyncAfter(deadline: .now() + StoreWriter.retryPause) { [self] in attempt() }
        }
    }

    private func say(_ input: Input) { tell.function?(input) }
}

extension StoreVerdict {
    /// Nil if the store is to be loaded.
    fileprivate var refusal: String? {
        switch self {
        case .load: nil
        case .wait, .outdated: "it may be older than a removal that the other nodes have forgotten"
        case .foreign: "it belongs to a cluster with another cluster.name"
        }
    }
}

/// How much time has passed, and for how much of it this thread and the others have run.
private struct ProcessorUse {
    var wall: Int64
    var own: Int64
    var others: Int64

    static var now: ProcessorUse {
        let own = Clocks.processorTimeOfThread
        return ProcessorUse(
            wall: Clocks.now.monotonic.nanoseconds, own: own,
            others: Clocks.processorTimeOfProcess - own)
    }

    static func - (end: ProcessorUse, start: ProcessorUse) -> ProcessorUse {
        ProcessorUse(
            wall: end.wall - start.wall, own: end.own - start.own, others: end.others - start.others
        )
    }
}
