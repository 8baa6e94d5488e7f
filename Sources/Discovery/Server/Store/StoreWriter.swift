internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryStore
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// Writes the transactions of a node to its store, one after the other, on a queue of its own. No
/// request but an operator's waits for the disk. Does nothing without a folder.
final class StoreWriter: Sendable {
    private struct State {
        /// Nil without a folder, and after `close`.
        var store: Store?
        /// Whether the node has been given what the store holds.
        var isLoaded = false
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

    /// Whether the node may lack records that its store holds or has held. Waits for a write.
    var mayWithholdRecords: Bool { isLost || state.withLock { $0.store != nil && !$0.isLoaded } }

    /// Hands the node what the store holds, and later says when a transaction is written. `tell` is
    /// called on one thread at a time, and has had the store's records when this returns.
    func start(tell: @escaping @Sendable (Input) -> Void) {
        guard isOpen else { return }
        self.tell.function = tell
        health.measureDisk()
        repeatEvery(milliseconds: 5_000, "disk") { [weak self] in
            self?.health.measureDisk()
            self?.queue.async { [weak self] in self?.lookForMarker() }
        }
        do { try load(inParts: true) } catch { health.cannotStart(error) }
        lookForMarker()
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

    /// Only the first attempt is `inParts`, so that the parts of failed attempts do not add up.
    private func load(inParts: Bool) throws(StoreError) {
        let input = try state.withLock { state throws(StoreError) -> Input? in
            guard !state.isLoaded, let store = state.store else { return nil }
            // The node merges one part while the next ones are read.
            let merging = DispatchQueue(label: "discovery.restore")
            let room = DispatchSemaphore(value: StoreWriter.partsWaitingMax)
            defer { merging.sync {} }
            let takePart = { (part: Transaction) in
                room.wait()
                merging.async { [self] in
                    say(.restored(part))
                    room.signal()
                }
            }
            let stored = try store.load(takePart: inParts ? takePart : nil)
            state.isLoaded = true
            return .restored(stored)
        }
        if let input { say(input) }
    }

    private func attempt() {
        health.write.begin()
        defer { health.write.end() }
        do throws(StoreError) {
            try load(inParts: false)
            let mayMark = state.withLock { $0.pending?.startsOver == true }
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
            let pause = use.others > use.wall / 2 ? use.own * StoreWriter.pauseFactor : 0
            say(.saved(isEmpty: written == .emptied, pause: TimeSpan(nanoseconds: pause)))
        } catch {
            health.failed(error)
            if isStopping.load(ordering: .relaxed) { return }
            queue.asyncAfter(deadline: .now() + StoreWriter.retryPause) { [self] in attempt() }
        }
    }

    private func say(_ input: Input) { tell.function?(input) }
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
