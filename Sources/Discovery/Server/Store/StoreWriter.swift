internal import DiscoveryCore
internal import DiscoveryStore
internal import DiscoveryWire
internal import Dispatch
internal import Glibc
internal import Logging
internal import Synchronization

/// Writes the transactions of a node to its store, one after the other, on a queue of its own. No
/// request waits for the disk. Does nothing without a folder.
final class StoreWriter: Sendable {
    /// Nil without a folder, or if the folder cannot be used.
    private let store: Mutex<Store?>
    /// Whether there is a store.
    let isOpen: Bool
    private let logger: Logger
    private let queue = DispatchQueue(label: "discovery.store")
    private let tell = Mutex<(@Sendable (Input) -> Void)?>(nil)
    private let failures = Atomic<UInt64>(0)
    private let hasFailed = Atomic(false)
    private let isStopping = Atomic(false)

    /// A full disk is tried again this often.
    private static let retryPause = DispatchTimeInterval.seconds(10)
    /// Beside a busy node, the store pauses for 19 times as long as it has written, so it takes a
    /// twentieth of a core.
    private static let pauseFactor: Int64 = 19
    private static let stopCheckMicroseconds: UInt32 = 10_000

    /// Throws only if another process uses the folder.
    init(
        settings: StoreSettings, limits: WireLimits, logger: Logger
    ) throws(Store.OpenError) {
        self.logger = logger
        if settings.folder.isEmpty {
            store = Mutex(nil)
            isOpen = false
            return
        }
        do {
            store = Mutex(try Store(folder: settings.folder, limits: limits))
            isOpen = true
        } catch .unusable(let folder, let reason) {
            store = Mutex(nil)
            isOpen = false
            failures.add(1, ordering: .relaxed)
            hasFailed.store(true, ordering: .relaxed)
            logger.error(
                "the store cannot be used: this node keeps its records in memory only",
                metadata: ["folder": "\(folder)", "reason": "\(reason)"])
        }
    }

    var failuresTotal: UInt64 { failures.load(ordering: .relaxed) }
    /// Whether the last attempt to write, or to use the folder, has succeeded.
    var isWorking: Bool { !hasFailed.load(ordering: .relaxed) }

    /// Hands the node what the store holds, and later says when a transaction is written. `tell` is
    /// called on the caller's thread, and then on the queue.
    func start(tell: @escaping @Sendable (Input) -> Void) {
        guard isOpen else { return }
        let (stored, problem) = store.withLock { $0?.load() ?? (nil, nil) }
        if let problem { note(problem) }
        self.tell.withLock { $0 = tell }
        tell(.restored(stored))
    }

    func write(_ transaction: Transaction) {
        queue.async { [self] in attempt(transaction) }
    }

    /// From now on the store does not pause, and a transaction that fails is given up.
    func hurry() { isStopping.store(true, ordering: .relaxed) }

    /// Waits for the transaction under way, and leaves one tidy file behind.
    func close() { store.withLock { $0 = nil } }

    private func attempt(_ transaction: Transaction) {
        let start = ProcessorUse.now
        do throws(Store.Failure) {
            try store.withLock { store throws(Store.Failure) in try store?.write(transaction) }
            hasFailed.store(false, ordering: .relaxed)
            let use = ProcessorUse.now - start
            say(.saved(isEmpty: false))
            pause(after: use)
        } catch {
            note(error.description)
            hasFailed.store(true, ordering: .relaxed)
            if error.isEmptied { return say(.saved(isEmpty: true)) }
            if isStopping.load(ordering: .relaxed) { return }
            queue.asyncAfter(deadline: .now() + StoreWriter.retryPause) { [self] in
                attempt(transaction)
            }
        }
    }

    private func say(_ input: Input) { tell.withLock { $0 }?(input) }

    private func note(_ problem: String) {
        failures.add(1, ordering: .relaxed)
        logger.error(
            "the store has a problem: the node keeps serving, and retries failed writes",
            metadata: ["reason": "\(problem)"])
    }

    private func pause(after use: ProcessorUse) {
        if use.others <= use.wall / 2 { return }
        let end = Clocks.now.monotonic.addingSaturated(use.wall * StoreWriter.pauseFactor)
        while !isStopping.load(ordering: .relaxed), Clocks.now.monotonic < end {
            usleep(StoreWriter.stopCheckMicroseconds)
        }
    }
}

/// How much time has passed, and for how much of it the other threads of the process have run.
private struct ProcessorUse {
    var wall: Int64
    var others: Int64

    static var now: ProcessorUse {
        ProcessorUse(
            wall: Clocks.now.monotonic,
            others: Clocks.processorTimeOfProcess - Clocks.processorTimeOfThread)
    }

    static func - (end: ProcessorUse, start: ProcessorUse) -> ProcessorUse {
        ProcessorUse(wall: end.wall - start.wall, others: end.others - start.others)
    }
}
