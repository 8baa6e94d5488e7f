internal import DiscoveryHTTP
internal import Synchronization

/// Files that an operator may change while the node runs.
protocol WatchedSource: Sendable {
    associatedtype Status: Sendable
    associatedtype Change

    static var pollMilliseconds: Int { get }
    var status: Status { get }

    /// Reads what has changed. Nil if nothing new is in effect.
    mutating func poll() -> Change?

    /// Logs what the last poll has found. Called once that is in effect, so a script may wait for
    /// the line and then rely on it.
    mutating func log()
}

/// Polls a source on a queue of its own, so a disk that hangs holds up nothing else. Callable from
/// any thread.
final class FileWatcher<Source: WatchedSource>: Sendable {
    typealias Handler = @Sendable (Source.Change) -> Void

    /// Locked while files are read.
    private let source: Mutex<Source>
    private let lastStatus: Mutex<Source.Status>
    /// Locked while it is called, so that `stop` waits for that. Nil: stopped, or not started.
    private let handler = CallbackSlot<Handler>()

    init(_ source: Source) {
        lastStatus = Mutex(source.status)
        self.source = Mutex(source)
    }

    /// As of the last poll. Never waits for a disk.
    var status: Source.Status { lastStatus.withLock { $0 } }

    /// Polls at once, on the caller's thread, and then regularly.
    func start(onChange: @escaping Handler = { _ in }) {
        handler.function = onChange
        update { $0.poll() }
        repeatEvery(milliseconds: Source.pollMilliseconds, "files") { [self] in
            if handler.function != nil { update { $0.poll() } }
        }
    }

    /// The handler is not called after this returns. Does not wait for a disk.
    func stop() { handler.function = nil }

    /// Changes the source between two polls, and reports the change that `modify` returns.
    func update(_ modify: (inout Source) -> Source.Change?) {
        source.withLock { source in
            let (change, status) = (modify(&source), source.status)
            lastStatus.withLock { $0 = status }
            if let change { handler.use { $0(change) } }
            source.log()
        }
    }
}
