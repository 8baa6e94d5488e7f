internal import CLibevent
internal import Glibc
internal import Synchronization

/// A number of loops, each in a thread of its own, that share their listening ports.
package struct LoopGroup: Sendable {
    /// One for each loop, at its index.
    package let handles: [LoopHandle]
    /// The port of each listener, by its position. Where 0 was configured, the one chosen instead.
    package let ports: [UInt16]
    private let threads: [pthread_t]

    /// Makes the delegate of a loop, inside the loop's thread.
    package typealias DelegateFactory = @Sendable (EventLoop) -> any LoopDelegate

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
        // time, and keeps more and more of them. Below 48 KB it costs more time than it is worth.
        mallopt(M_MMAP_THRESHOLD, 48 * 1024)
        var ports = configuration.listeners.map(\.port)
        var threads: [pthread_t] = []
        let connectionCount = ConnectionCount()
        for index in handles.indices {
            let plan = LoopPlan(
                index: index, configuration: configuration, ports: ports, handles: handles,
                connectionCount: connectionCount, makeDelegate: makeDelegate)
            do throws(LoopError) {
                let (thread, bound) = try plan.startThread()
                threads.append(thread)
                ports = bound
            } catch {
                let started = LoopGroup(handles: handles, ports: ports, threads: threads)
                started.stop()
                started.join()
                throw error
            }
        }
        return LoopGroup(handles: handles, ports: ports, threads: threads)
    }

    /// Asks all loops to end; see `LoopHandle.stop`.
    package func stop() { for handle in handles { handle.stop() } }

    /// Waits for all threads to end. Call it once, and not from a loop's thread.
    package func join() { for thread in threads { pthread_join(thread, nil) } }
}

/// One loop's thread: what it is started with, and the outcome of the start.
private final class LoopPlan: Sendable {
    let index: Int
    let configuration: LoopConfiguration
    let ports: [UInt16]
    let handles: [LoopHandle]
    let connectionCount: ConnectionCount
    let makeDelegate: LoopGroup.DelegateFactory
    private let outcome = Mutex<Result<[UInt16], LoopError>?>(nil)
    /// Becomes readable when `outcome` is set.
    private let outcomeDescriptor: Int32

    init(
        index: Int, configuration: LoopConfiguration, ports: [UInt16], handles: [LoopHandle],
        connectionCount: ConnectionCount, makeDelegate: @escaping LoopGroup.DelegateFactory
    ) {
        self.index = index
        self.connectionCount = connectionCount
        self.configuration = configuration
        self.ports = ports
        self.handles = handles
        self.makeDelegate = makeDelegate
        outcomeDescriptor = eventfd(0, Int32(EFD_CLOEXEC))
        precondition(outcomeDescriptor >= 0, "eventfd failed: errno \(errno)")
    }

    deinit { close(outcomeDescriptor) }

    /// Starts the thread. Returns once the loop has bound its listeners, with their ports.
    func startThread() throws(LoopError) -> (pthread_t, [UInt16]) {
        var thread = pthread_t()
        // The thread takes over this retain.
        let retained = unsafe Unmanaged.passRetained(self)
        let code = unsafe pthread_create(&thread, nil, loopThread, retained.toOpaque())
        if code != 0 {
            unsafe retained.release()
            throw .noThread(code: code, reason: SocketAddress.text(ofError: code))
        }
        var count: eventfd_t = 0
        while unsafe eventfd_read(outcomeDescriptor, &count) != 0 {
            precondition(errno == EINTR, "eventfd_read failed: errno \(errno)")
        }
        switch outcome.withLock({ $0 }) {
        case .success(let bound): return (thread, bound)
        case .failure(let error):
            pthread_join(thread, nil)
            throw error
        case nil: preconditionFailure("a loop's thread said nothing")
        }
    }

    private func report(_ result: Result<[UInt16], LoopError>) {
        outcome.withLock { $0 = result }
        eventfd_write(outcomeDescriptor, 1)
    }

    /// Makes the loop, runs it and frees it. Called in the loop's thread.
    func run() {
        nameThread()
        do throws(LoopError) {
            let loop = try EventLoop(
                index: index, limits: configuration.limits, handle: handles[index],
                connectionCount: connectionCount, memory: configuration.memory)
            do throws(LoopError) {
                try loop.start()
                let bound = try listen(loop)
                let delegate = makeDelegate(loop)
                report(.success(bound))
                loop.run(delegate)
            } catch {
                loop.shutDown()
                throw error
            }
        } catch {
            report(.failure(error))
        }
    }

    /// Names the thread for `top` and `perf`, through /proc because glibc's pthread_setname_np is
    /// not visible to Swift.
    private func nameThread() {
        let file = unsafe open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
        if file < 0 { return }
        let name = Array("loop-\(index)".utf8)
        _ = unsafe name.withUnsafeBytes { unsafe write(file, $0.baseAddress, $0.count) }
        close(file)
    }

    private func listen(_ loop: EventLoop) throws(LoopError) -> [UInt16] {
        var bound = ports
        for (position, listener) in configuration.listeners.enumerated() {
            let isShared = !listener.isReserved && handles.count > 1
            if index > 0, !isShared { continue }
            let address = try SocketAddress(host: listener.host, port: ports[position])
            if index == 0, isShared || listener.opensLater, address.port != 0 {
                try address.checkFree()
            }
            let opened = try Listener(
                loop, position: position, at: address, shared: isShared,
                reserved: listener.isReserved, certificate: listener.certificate)
            loop.listeners.append(opened)
            if !listener.opensLater { try opened.open() }
            bound[position] = opened.port
        }
        return bound
    }
}

private func loopThread(_ context: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    guard let context = unsafe context else { preconditionFailure("a loop's thread without plan") }
    unsafe Unmanaged<LoopPlan>.fromOpaque(context).takeRetainedValue().run()
    return nil
}
