internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryStore
internal import Dispatch
internal import Synchronization

/// Hands a node its store, and writes the node's transactions one after the other, on a queue of
/// its own. Only that queue touches the store, and nobody waits for it while the disk hangs.
final class StoreWriter: Sendable {
    /// After a failure the way begins anew, because the verdict may be another by the next attempt.
    private enum Stage: Equatable {
        case unopened
        case unread
        /// The node has been told of the store, and may be asking its seeds.
        case found
        case judged(StoreVerdict)
        /// The node has been given what the store holds.
        case loaded
    }

    private struct State {
        /// Nil until the store is opened, and after `close`.
        var store: Store?
        var stage = Stage.unopened
        var clusterName = ""
        /// The transaction that is still to be written.
        var pending: Transaction?
    }

    /// Whether there is a store.
    let isOpen: Bool
    private let defaultFolder: DefaultFolder?
    private let logger: Logger
    private let state = Mutex(State())
    private let health: StoreHealth
    private let queue = DispatchQueue(label: "discovery.store")
    private let tell = CallbackSlot<@Sendable (Input) -> Void>()
    /// Whether the node has been told to start. Locked while the node is told anything.
    private let hasStarted = Mutex(false)
    /// Whether the start waits for the node's verdict, and not for the disk.
    private let isJudging = Atomic(false)
    private let isLoaded = Atomic(false)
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
    private static let hangCheckPause = DispatchTimeInterval.milliseconds(250)

    init(settings: StoreSettings, logger: Logger, hangSeconds: Int = HangWatch.usualSeconds) {
        health = StoreHealth(folder: settings.folder, logger: logger, hangSeconds: hangSeconds)
        (defaultFolder, self.logger) = (settings.defaultFolder, logger)
        isOpen = !settings.folder.isEmpty
    }

    var failuresTotal: UInt64 { health.failuresTotal }
    /// Whether the last attempt to read or write has succeeded.
    var isWorking: Bool { health.isWorking }
    /// Whether the store has been waiting for the disk for a long time.
    var isHung: Bool { health.isHung }
    var isDiskFull: Bool { health.isDiskFull }

    /// Whether the store lacks records that it once had.
    var isLost: Bool { health.isLost }

    var hasRefusedFile: Bool { health.hasRefusedFile }

    /// Whether the node may lack records that its store holds or has held.
    var mayWithholdRecords: Bool { isOpen && !isLoaded.load(ordering: .acquiring) || isLost }

    /// Throws if the node cannot have its folder, or if the store is of another cluster. `start`
    /// reports a store that cannot be read, and a disk that hangs.
    func open(clusterName: String) throws {
        guard isOpen else { return }
        state.withLock { $0.clusterName = clusterName }
        let outcome = Mutex(Result<Void, any Error>.success(()))
        performUnlessHung { [self] in
            let result = Result {
                try openIfNeeded()
                try checkName(clusterName)
            }
            outcome.withLock { $0 = result }
        }
        try outcome.withLock { $0 }.get()
    }

    private func openIfNeeded() throws {
        guard state.withLock({ $0.stage == .unopened }) else { return }
        try defaultFolder?.prepare(clusterName: state.withLock { $0.clusterName }, logger: logger)
        try state.withLock { [health] in
            $0.store = try Store(folder: health.folder) { health.note($0) }
            $0.stage = .unread
        }
        health.inspectFolder()
    }

    private func checkName(_ name: String) throws(ForeignStore) {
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
        repeatEvery(milliseconds: 5_000, "disk") { [weak self] in
            self?.health.inspectFolder()
            self?.perform { [weak self] in self?.lookForMarker() }
        }
        perform { [self] in startNode() }
        startNodeIfHung()
    }

    func follow(_ verdict: StoreVerdict) {
        isJudging.store(false, ordering: .relaxed)
        perform { [self] in
            state.withLock { $0.stage = .judged(verdict) }
            if hasStarted.withLock({ $0 }) { attempt() } else { startNode() }
        }
    }

    func write(_ transaction: Transaction) {
        perform { [self] in
            state.withLock { $0.pending = transaction }
            attempt()
        }
    }

    /// Tries a failed transaction once more, and waits for that. No later one is retried.
    func hurry() {
        isStopping.store(true, ordering: .relaxed)
        if !isWorking { performUnlessHung { [self] in attempt() } }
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

    private func perform(_ job: @escaping @Sendable () -> Void) {
        queue.async { [health] in
            health.work.begin()
            job()
            health.work.end()
        }
    }

    /// Waits for the job. If the disk hangs, returns instead, and the job is done later.
    private func performUnlessHung(_ job: @escaping @Sendable () -> Void) {
        let done = DispatchSemaphore(value: 0)
        perform(job)
        queue.async { done.signal() }
        while !isHung, done.wait(timeout: .now() + StoreWriter.hangCheckPause) == .timedOut {}
    }

    private func lookForMarker() { if health.lookForMarker() { say(.storeLost(health.isLost)) } }

    private func startNode() {
        if isStopping.load(ordering: .relaxed) { return }
        do {
            guard try advance(inParts: true) else { return }
        } catch {
            health.cannotStart(because: "\(error)")
            say(.storeFailed)
        }
        lookForMarker()
        hasStarted.withLock { if !exchange(&$0, with: true) { tell.function?(.started) } }
    }

    /// Watches the start. The job that hangs goes on when the disk returns, and the running node
    /// then gets its store as after any other failure.
    private func startNodeIfHung() {
        let isOver = hasStarted.withLock { hasStarted in
            if hasStarted || isStopping.load(ordering: .relaxed) { return true }
            guard isHung, !isJudging.load(ordering: .relaxed) else { return false }
            health.cannotStart(because: "its disk has not responded for \(health.work.seconds) s")
            tell.function?(.storeFailed)
            tell.function?(.started)
            hasStarted = true
            return true
        }
        if isOver { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + StoreWriter.hangCheckPause) { [self] in
            startNodeIfHung()
        }
    }

    /// Returns whether the store is loaded. If not, `follow` comes next. Only the first attempt is
    /// `inParts`, so that the parts of failed attempts do not add up.
    private func advance(inParts: Bool) throws -> Bool {
        try openIfNeeded()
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
        guard state.withLock({ $0.stage == .loaded }) else { return false }
        isLoaded.store(true, ordering: .releasing)
        return true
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
                // A large store takes long, but does not hang.
                health.work.begin()
                room.signal()
            }
        }
        return try store.load(takePart: inParts ? takePart : nil)
    }

    private func attempt() {
        do {
            guard hasStarted.withLock({ $0 }), try advance(inParts: false) else { return }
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
            queue.asyncAfter(deadline: .now() + StoreWriter.retryPause) { [self] in
                perform { [self] in attempt() }
            }
        }
    }

    private func say(_ input: Input) {
        hasStarted.withLock { _ in
            if case .storeFound = input { isJudging.store(true, ordering: .relaxed) }
            tell.function?(input)
        }
    }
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
