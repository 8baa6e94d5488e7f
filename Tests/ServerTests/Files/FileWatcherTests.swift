import Synchronization
import Testing

@testable import DiscoveryServer

@Suite struct FileWatcherTests {
    private final class Observer: Sendable {
        let watcher = Mutex<FileWatcher<Counter>?>(nil)
        let seen = Mutex<[Int?]>([])
    }

    /// Its `log` notes the status that other threads get at that moment.
    private struct Counter: WatchedSource {
        static let pollMilliseconds = 1_000
        let observer: Observer
        var status = 0

        mutating func poll() -> Int? {
            status += 1
            return status
        }

        func log() {
            let status = observer.watcher.withLock { $0?.status }
            observer.seen.withLock { $0.append(status) }
        }
    }

    @Test func `a change is in effect before it is logged`() {
        let observer = Observer()
        let watcher = FileWatcher(Counter(observer: observer))
        observer.watcher.withLock { $0 = watcher }
        for _ in 0..<2 { watcher.update { $0.poll() } }
        observer.watcher.withLock { $0 = nil }
        #expect(observer.seen.withLock { $0 } == [1, 2])
    }
}
