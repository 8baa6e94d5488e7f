internal import CDiscoveryEvhttp
internal import CLibevent
internal import Dispatch
internal import Glibc
internal import Synchronization

/// A number of loops, each in a thread of its own, that share their listening ports.
package struct LoopGroup: Sendable {
    /// One for each loop, at its index.
    package var handles: [LoopHandle] { state.handles }
    /// The port of each listener, by its position. Where 0 was configured, the one chosen instead.
    package private(set) var ports: [UInt16]
    private var threads: [pthread_t] = []
    private let state: GroupState

    /// Makes the delegate of a loop, inside the loop's thread. A loop that only calls needs none.
    package typealias DelegateFactory = @Sendable (EventLoop) -> (any LoopDelegate)?

    /// Makes the handles of a group that is not started yet: 1 to 255.
    package static func makeHandles(count: Int) -> [LoopHandle] {
        precondition((1...Ticket.loopMax).contains(count), "1...255 loops, got \(count)")
        return (0..<count).map { LoopHandle(index: $0) }
    }

    /// Starts a loop for each handle, and returns when all have bound their listeners. If one
    /// cannot start, those before it are stopped and its error is thrown.
    package static func start(
        _ handles: [LoopHandle], _ configuration: LoopConfiguration,
        makeDelegate: @escaping DelegateFactory
    ) throws(LoopError) -> LoopGroup {
        // Without this, writing to a connection that the client has closed would end the process.
        signal(SIGPIPE, SIG_IGN)
        // Makes malloc return large blocks to the system as soon as they are freed, so that the
        // process does not outgrow its `MemoryBudget`. By default malloc raises this threshold over
        // time, and keeps more and more of them: 90 MB beside a greedy client. Below 48 KB it costs
        // more time than it is worth.
        mallopt(M_MMAP_THRESHOLD, 48 * 1024)
        discovery_recycle_event_memory()
        var group = LoopGroup(
            ports: configuration.listeners.map(\.port), state: GroupState(handles))
        do throws(LoopError) {
            for handle in handles { try group.startLoop(handle, configuration, makeDelegate) }
        } catch {
            group.stop()
            group.join()
            throw error
        }
        return group
    }

    /// Starts the thread of one loop, and waits until the loop has bound its listeners.
    private mutating func startLoop(
        _ handle: LoopHandle, _ configuration: LoopConfiguration,
        _ makeDelegate: @escaping DelegateFactory
    ) throws(LoopError) {
        // Later loops use the ports that the system has chosen for the first one.
        var listeners = configuration.listeners
        for position in ports.indices { listeners[position].port = ports[position] }
        let outcome = Mutex(Result<[UInt16], LoopError>.success([]))
        let hasOutcome = DispatchSemaphore(value: 0)
        let thread = try startThread(named: "loop-\(handle.index)") { [self, listeners] in
            defer { discovery_drop_event_memory() }
            do throws(LoopError) {
                let loop = try EventLoop(handle, configuration, state)
                defer { loop.shutDown() }
                let bound = try loop.start(listeners)
                loop.delegate = makeDelegate(loop)
                outcome.withLock { $0 = .success(bound) }
                hasOutcome.signal()
                while !loop.isStopping { loop.turn() }
            } catch {
                outcome.withLock { $0 = .failure(error) }
                hasOutcome.signal()
            }
        }
        threads.append(thread)
        hasOutcome.wait()
        ports = try outcome.withLock { $0 }.get()
    }

    /// Asks all loops to end; see `LoopHandle.stop`.
    package func stop() { for handle in handles { handle.stop() } }

    /// Waits for all threads to end. Call it once, and not from a loop's thread.
    package func join() { for thread in threads { pthread_join(thread, nil) } }
}

/// The state that the loops of a group share, besides the `MemoryBudget`.
final class GroupState: Sendable {
    let handles: [LoopHandle]
    /// The open connections of all loops. The loops share one limit, because the kernel spreads new
    /// connections without regard to which loop has room.
    let connectionCount = Atomic(0)
    /// The connections that evhttp keeps, and whether the log has said that its share is full.
    let evhttpCount = Atomic(0)
    let hasReportedEvhttpShare = Atomic(false)
    /// See `EventLoop.spareFiles`.
    let borrowedFileCount = Atomic(0)
    /// One for each loop, at its index.
    let memoryReports: Mutex<[ConnectionMemory.Report]>

    init(_ handles: [LoopHandle]) {
        self.handles = handles
        memoryReports = Mutex(handles.map { _ in ConnectionMemory.Report() })
    }

    /// Whether all loops listen at the address, and the kernel chooses one of them for each new
    /// connection (SO_REUSEPORT). Otherwise only the first loop listens.
    func shares(_ listener: ListenerConfiguration) -> Bool {
        handles.count > 1 && !listener.isReserved && !listener.takesMessages
    }
}
