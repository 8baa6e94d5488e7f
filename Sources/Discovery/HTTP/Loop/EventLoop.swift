internal import CLibevent
internal import Glibc

/// The event loop of one thread. Accepts connections, finds the requests in their bytes, lends them
/// to its delegate, and writes the replies.
///
/// Created, run and freed in its own thread. Not Sendable, so the compiler rejects handing it to
/// another thread. Other threads use its `LoopHandle`.
@safe package final class EventLoop {
    /// Position in the group, and the `loop` of every ticket made here.
    package let index: Int
    package let handle: LoopHandle

    private(set) var limits: HTTPLimits
    let proxies: TrustedProxies?
    /// The share of one source. The delegate applies it to work that waits, too.
    package var sourcePercentMax: Int { limits.sourcePercentMax }
    let group: GroupState
    package let memory: MemoryBudget
    let base: EventBase
    /// See `Socket.TimeLimit.idle`.
    private(set) var idleTime: timeval
    /// The buffer that every socket is read into. Holds the bytes of the last read.
    let inbox = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 64 * 1024)
    var readBatch = ReadBatch()
    var replyBatch = ReplyBatch()
    var replyWriter = ReplyWriter()
    /// Nil with the direct engine.
    let evhttp: EvhttpServer?
    private let thread = pthread_self()

    var delegate: (any LoopDelegate)?
    var listeners: [Listener] = []
    var messagePorts: [MessagePort] = []
    /// Open connections, at the index of their descriptor.
    var connections: [Connection?] = []
    /// Connections whose request arrived in this turn.
    private var turnRequests: [Connection] = []
    var shares = ConnectionShares()
    /// Connections that wait in line with a large request, or because a turn was full; see
    /// `serveLines`.
    var largeRequests = FairQueue<Connection>()
    var overflow = FairQueue<Connection>()
    /// What counts towards `HTTPLimits.turnWorkMax` so far.
    var turnWork = 0
    var sends = SendQueue()
    var handshakes = HandshakeQueue()
    /// See `StreamServer.flushSoon`.
    var dueFlushes: [StreamServer] = []
    /// Connections to other hosts. Each serves one call at a time.
    var callPool = CallPool()
    var probes: [ObjectIdentifier: PortProbe] = [:]
    /// The sockets of this turn's refused probes; see `takeProbeSocket`.
    var spareSockets: [Int32] = []
    var delays: [ObjectIdentifier: Delay] = [:]
    /// Counts the connections that the delegate has asked to watch; wraps.
    var watchCount: UInt32 = 0
    /// See `later`.
    private var deferred: [() -> Void] = []
    /// Number of the last ticket; wraps.
    private(set) var lastNumber: UInt32 = 0

    package internal(set) var statistics = LoopStatistics()
    /// Whether this turn is the last one.
    var isStopping = false
    /// Whether the last turn is over.
    var hasStopped = false

    private var turnStart = (
        steady: nanoseconds(of: steadyClock), wall: nanoseconds(of: CLOCK_REALTIME)
    )
    /// The steady clock at the first event of this turn.
    package var monotonicNanoseconds: UInt64 { turnStart.steady }
    /// Nanoseconds since 1970, at the same moment.
    package var wallNanoseconds: UInt64 { turnStart.wall }
    private var isBetweenTurns = false
    /// `alarm` and `connectionMemory` refer to the loop: nil before `start` and after `close`.
    private(set) var alarm: Alarm?
    private(set) var connectionMemory: ConnectionMemory?

    init(
        _ handle: LoopHandle, _ configuration: LoopConfiguration, _ group: GroupState
    ) throws(LoopError) {
        self.group = group
        memory = configuration.memory
        index = handle.index
        (limits, proxies) = (configuration.limits, configuration.proxies)
        self.handle = handle
        let failure = LoopError("start a loop", "out of memory or file descriptors")
        guard let base = EventBase(hasPreciseTimers: configuration.hasPreciseTimers),
            let idleTime = base.commonTime(seconds: limits.idleSecondsMax)
        else { throw failure }
        (self.base, self.idleTime) = (base, idleTime)
        switch configuration.engine {
        case .direct: evhttp = nil
        case .evhttp:
            evhttp = EvhttpServer(on: base, in: group, bytesMax: configuration.evhttpBytesMax)
            if evhttp == nil { throw failure }
        }
        evhttp?.onGiveUp = { [unowned self] in statistics.connectionsLeftByEvhttp &+= 1 }
    }

    deinit { unsafe inbox.deallocate() }

    /// A loop that only makes calls, for a thread that takes each `turn` itself and is punctual to
    /// the microsecond. The loop lasts until the process ends.
    package static func forThisThread() throws(LoopError) -> EventLoop {
        signal(SIGPIPE, SIG_IGN)
        var configuration = LoopConfiguration(listeners: [])
        configuration.hasPreciseTimers = true
        let handle = LoopHandle(index: 0)
        let loop = try EventLoop(handle, configuration, GroupState([handle]))
        _ = try loop.start([])
        return loop
    }

    /// Binds the listeners, and returns their ports.
    func start(_ addresses: [ListenerConfiguration]) throws(LoopError) -> [UInt16] {
        (alarm, connectionMemory) = (Alarm(self), ConnectionMemory(self))
        alarm?.open(handle.wakeDescriptor, wakingWhen: .readable)
        var ports = addresses.map(\.port)
        for (position, address) in addresses.enumerated() where index == 0 || group.shares(address)
        {
            if address.takesMessages {
                let port = try MessagePort.open(self, address, position: position)
                messagePorts.append(port)
                ports[position] = port.port
                continue
            }
            let listener = try Listener(self, address, position: position)
            listeners.append(listener)
            if !address.opensLater { try listener.listen() }
            ports[position] = listener.port
        }
        return ports
    }

    /// Makes the loop take a turn at that time of the steady clock, or earlier. nil cancels.
    package func setDeadline(monotonicNanoseconds: UInt64?) {
        preconditionOnLoop()
        alarm?.timeLimit = monotonicNanoseconds.map { .until($0) } ?? .none
    }

    // MARK: The turn

    /// Waits for events, and takes one whole turn.
    package func turn() {
        handleEvents()
        if !handshakes.isEmpty {
            for connection in handshakes.takeTurn() { connection.shakeHands() }
        }
        let hasLinesLeft = hasLines && serveLines()
        for action in handle.takeActions() { action(self) }
        if !sends.isEmpty { serveSends(workMax: limits.turnSentBytesMax) }
        if !probes.isEmpty { reclaimFiles() }
        if !deferred.isEmpty { runDeferred() }
        delegate?.turnEnded(self)
        if !dueFlushes.isEmpty {
            for server in exchange(&dueFlushes, with: []) { server.flushOrQueue() }
        }
        while let connection = turnRequests.popLast() {
            if connection.state == .answering { connection.park() }
        }
        turnWork = 0
        if !spareSockets.isEmpty { closeSpareSockets() }
        replyWriter.turnEnded()
        connectionMemory?.turnEnded()
        let hasWritesLeft = sends.endTurn() || !dueFlushes.isEmpty
        // Without a wake-up, work that is left would wait until a client sends something.
        if !deferred.isEmpty || hasLinesLeft || !handshakes.isEmpty || hasWritesLeft {
            handle.wake()
        }
        statistics.turns &+= 1
        let end = nanoseconds(of: steadyClock)
        statistics.longestTurns.record(end &- monotonicNanoseconds, at: end)
        handle.publish(statistics)
    }

    /// Waits until sockets are ready or have timed out, and calls them.
    func handleEvents() {
        isBetweenTurns = true
        let status = unsafe event_base_loop(base.pointer, EVLOOP_ONCE)
        precondition(status == 0, "event_base_loop failed")
        beginTurn()
        parseReads()
    }

    var hasRequests: Bool { !turnRequests.isEmpty }

    /// How many more requests this turn takes.
    var turnRoom: Int { limits.turnRequestsMax - turnRequests.count }

    /// Called first in every callback of libevent. The first callback of a turn reads the clocks.
    func beginTurn() {
        if !isBetweenTurns { return }
        isBetweenTurns = false
        turnStart = (nanoseconds(of: steadyClock), nanoseconds(of: CLOCK_REALTIME))
    }

    func received(_ request: borrowing Request, from connection: Connection) {
        turnRequests.append(connection)
        if isStopping { return connection.turnAway(Self.stoppingSentence) }
        // Clients that pipeline could otherwise keep the turn from ending, and with it the replies
        // to all others. libevent 2.1.12 leaves its loop after this callback, and other active
        // events stay active for the next turn (event.c, event_process_active_single_queue).
        if turnRoom <= 0 {
            unsafe event_base_loopbreak(base.pointer)
        }
        delegate?.received(request)
    }

    func replaceLimits(by limits: HTTPLimits) {
        guard let idleTime = base.commonTime(seconds: limits.idleSecondsMax) else { return }
        (self.limits, self.idleTime) = (limits, idleTime)
    }

    /// Returns the number for the ticket of a request that has just arrived.
    func nextNumber() -> UInt32 {
        lastNumber &+= 1
        return lastNumber
    }

    /// Runs the action just before the next `turnEnded`. So the delegate is never told of a hang-up
    /// or of the end of a call while it is calling the loop itself.
    func later(_ action: @escaping () -> Void) { deferred.append(action) }

    func runDeferred() {
        for action in exchange(&deferred, with: []) { action() }
    }

    func preconditionOnLoop() {
        precondition(
            pthread_equal(thread, pthread_self()) != 0, "this belongs to the loop's own thread")
    }

    /// Drops all that refers to the loop. Listeners and connections must be closed before.
    func close() {
        // The descriptor belongs to the handle, which other threads may still use.
        alarm?.stopWatching()
        connectionMemory?.stopWatching()
        closeSpareSockets()
        (alarm, connectionMemory, delegate, deferred) = (nil, nil, nil, [])
        // The queues may refer to closed connections, which refer to the loop.
        (turnRequests, largeRequests, shares) = ([], FairQueue(), ConnectionShares())
        (overflow, handshakes, dueFlushes) = (FairQueue(), HandshakeQueue(), [])
        sends = SendQueue()
    }
}
