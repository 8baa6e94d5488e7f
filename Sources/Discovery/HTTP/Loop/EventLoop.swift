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
    let connectionCount: ConnectionCount
    package let memory: MemoryBudget
    let base: EventBase
    /// See `Socket.TimeLimit.idle`.
    private(set) var idleTime: timeval
    /// The buffer that every socket is read into. Holds the bytes of the last read.
    var inbox = [UInt8](repeating: 0, count: 64 * 1024)
    var replyWriter = ReplyWriter()
    let parser: RequestParser
    private let thread = pthread_self()

    package internal(set) var delegate: (any LoopDelegate)?
    var listeners: [Listener] = []
    /// Open connections, at the index of their descriptor.
    var connections: [Connection?] = []
    /// Connections whose request arrived in this turn.
    var turnRequests: [Connection] = []
    var shares = Shares()
    /// Connections whose request is large and waits in line; see `takeLargeRequests`.
    var largeRequests = FairQueue<Connection>()
    /// Open connections to reserved listeners.
    var reservedCount = 0
    var handshakes = HandshakeQueue()
    /// Bytes that connections keep in memory, without the shared bodies that they refer to.
    /// `chargedCount` of them are charged to `memory`.
    var ownCount = 0
    private var chargedCount = 0
    /// Connections to other hosts. Each serves one call at a time.
    var callPool: [CallAddress: [CallConnection]] = [:]
    /// See `later`.
    private var deferred: [() -> Void] = []
    /// Number of the last ticket; wraps.
    private(set) var lastNumber: UInt32 = 0

    package internal(set) var statistics = LoopStatistics()
    var isStopping = false

    /// Set at the turn's first callback; 0 between turns.
    private var turnStart: UInt64 = 0
    private var monotonic: UInt64 = 0
    private var wall: UInt64 = 0
    private var isTimeCached = false
    /// The alarms refer to the loop, so they are nil before `start` and after `close`.
    private(set) var alarm: Alarm?
    /// Ends the pause between two attempts of `freeMemory`.
    private(set) var memoryAlarm: Alarm?

    init(
        _ handle: LoopHandle, _ configuration: LoopConfiguration, _ connectionCount: ConnectionCount
    ) throws(LoopError) {
        self.connectionCount = connectionCount
        memory = configuration.memory
        index = handle.index
        limits = configuration.limits
        self.handle = handle
        guard let base = EventBase(), let parser = RequestParser(),
            let idleTime = base.commonTime(seconds: limits.idleSecondsMax)
        else { throw LoopError("start a loop", "out of memory or file descriptors") }
        (self.base, self.parser, self.idleTime) = (base, parser, idleTime)
    }

    /// Binds the listeners, and returns their ports. `isAlone`: the group has no other loop.
    func start(_ addresses: [ListenerConfiguration], isAlone: Bool) throws(LoopError) -> [UInt16] {
        memory.kept.add(handle)
        (alarm, memoryAlarm) = (Alarm(self), Alarm(self))
        alarm?.open(handle.wakeDescriptor, wakingWhen: .readable)
        memoryAlarm?.open(-1, wakingWhen: [])
        var ports = addresses.map(\.port)
        for (position, address) in addresses.enumerated() where index == 0 || !address.isReserved {
            let listener = try Listener(
                self, address, position: position, isShared: !address.isReserved && !isAlone)
            listeners.append(listener)
            if !address.opensLater { try listener.listen() }
            ports[position] = listener.port
        }
        return ports
    }

    // MARK: Time

    /// The monotonic clock, read once per turn.
    package var monotonicNanoseconds: UInt64 {
        readClocks()
        return monotonic
    }

    /// Nanoseconds since 1970, read once per turn.
    package var wallNanoseconds: UInt64 {
        readClocks()
        return wall
    }

    /// Makes the next reader look at the clocks again.
    func forgetTime() { isTimeCached = false }

    private func readClocks() {
        if isTimeCached { return }
        monotonic = nanoseconds(of: steadyClock)
        wall = nanoseconds(of: CLOCK_REALTIME)
        isTimeCached = true
    }

    /// Makes the loop take a turn at that time of the monotonic clock, or earlier. nil cancels.
    package func setDeadline(monotonicNanoseconds: UInt64?) {
        preconditionOnLoop()
        alarm?.timeLimit = monotonicNanoseconds.map { .until($0) } ?? .none
    }

    // MARK: The turn

    /// Waits for events, and takes one whole turn.
    func turn() {
        forgetTime()
        let status = unsafe event_base_loop(base.pointer, EVLOOP_ONCE)
        precondition(status == 0, "event_base_loop failed")
        beginTurn()
        takeHandshakeSteps()
        takeLargeRequests()
        for action in handle.takeActions() { action(self) }
        runDeferred()
        delegate?.turnEnded(self)
        parkTurnRequests()
        replyWriter.turnEnded()
        chargeMemory()
        freeMemory()
        chargeMemory()
        if !deferred.isEmpty { handle.wake() }
        endTurn()
    }

    private func chargeMemory() {
        if ownCount == chargedCount { return }
        memory.charge(ownCount - chargedCount)
        chargedCount = ownCount
    }

    /// Called first in every callback of libevent. The first callback of a turn notes the time.
    @inline(__always)
    func beginTurn() {
        if turnStart == 0 { turnStart = monotonicNanoseconds }
    }

    private func endTurn() {
        statistics.turns &+= 1
        statistics.turnNanosecondsMax = nanoseconds(of: steadyClock) &- turnStart
        turnStart = 0
        handle.publish(statistics)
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

    @inline(__always)
    func preconditionOnLoop() {
        precondition(
            pthread_equal(thread, pthread_self()) != 0, "this belongs to the loop's own thread")
    }

    /// Frees what `init` and `start` made. Listeners and connections must be closed before.
    func close() {
        // The descriptor belongs to the handle, which other threads may still use.
        alarm?.stopWatching()
        memoryAlarm?.stopWatching()
        (alarm, memoryAlarm, delegate, deferred) = (nil, nil, nil, [])
        // These may refer to closed connections, which refer to the loop.
        (turnRequests, largeRequests, shares) = ([], FairQueue(), Shares())
        handshakes = HandshakeQueue()
        base.close()
    }
}

extension EventLoop {
    /// Takes large requests out of their queue, until they have `turnBytesMax` bytes together.
    /// Small requests do not wait for them, and every renewal is small.
    func takeLargeRequests() {
        var byteCount = 0
        while byteCount < limits.turnBytesMax, let connection = largeRequests.next() {
            byteCount += connection.parseQueued()
        }
        // Without a wake-up the loop would sleep until a client sends something.
        if !largeRequests.isEmpty { handle.wake() }
    }

    private func takeHandshakeSteps() {
        if handshakes.isEmpty { return }
        for connection in handshakes.takeTurn() { connection.shakeHands() }
        if !handshakes.isEmpty { handle.wake() }
    }
}
