internal import CLibevent
internal import Glibc

/// A descriptor and the event that watches it: what connections from clients, calls to other hosts,
/// listeners and the loop's timers have in common. Loop thread only.
@safe class Socket {
    struct Readiness: OptionSet {
        let rawValue: Int32
        static let readable = Readiness(rawValue: EV_READ)
        static let writable = Readiness(rawValue: EV_WRITE)
    }

    enum Received {
        /// This many bytes have been read into `EventLoop.inbox`.
        case bytes(Int)
        case nothing
        /// The other side sends no more. `isOrderly` is false after an error.
        case end(isOrderly: Bool)
    }

    enum Sent {
        case all
        /// The rest waits for `sendUnsent`.
        case part
        case failed
    }

    enum TimeLimit: Equatable {
        case none
        /// `HTTPLimits.idleSecondsMax` after the last event. libevent starts the time anew with
        /// each event, so a request on an open connection costs nothing here.
        case idle
        /// Up to this time of the steady clock.
        case until(UInt64)
    }

    /// The loop owns the socket too: a reference cycle until the socket is closed.
    let loop: EventLoop
    /// Below 0: none.
    private(set) var descriptor: Int32 = -1
    /// The readiness for which `ready` is called.
    private var awaited: Readiness = []
    private var event: OpaquePointer?
    /// When `timedOut` is called.
    var timeLimit = TimeLimit.none {
        didSet { if timeLimit != oldValue { startTimer() } }
    }
    /// What `send` has accepted and the socket has not taken yet; nil if there is nothing.
    private(set) var unsent: UnsentOutput?

    /// Bytes written at once. More would keep other connections waiting.
    private static let writeBytesMax = 256 * 1024

    init(_ loop: EventLoop) { self.loop = loop }

    /// Called when the socket has become readable or writable; see `wake`.
    func ready() { preconditionFailure("a socket without a purpose") }

    /// Whether `ready` would only add to the loop's `ReadBatch`.
    var joinsReadBatch: Bool { false }

    /// Called at the end of `timeLimit`.
    func timedOut() { preconditionFailure("a socket without a purpose") }

    /// Takes the descriptor over; with -1 the socket is only a timer.
    func open(_ descriptor: Int32, wakingWhen readiness: Readiness) {
        self.descriptor = descriptor
        // Passing `self` unretained is safe: the owner keeps it until `release` frees the event.
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe event = event_new(loop.base.pointer, descriptor, 0, socketReady, context)
        precondition(unsafe event != nil, "out of memory")
        wake(when: readiness)
    }

    /// nil: what is sent and received is not encrypted. Set it before the first byte.
    var tls: TLSSession?

    var isEncrypted: Bool { tls != nil }

    /// Whether the other side has closed the connection, or only its sending side. Makes a system
    /// call, so it is not for every request.
    var hasHungUp: Bool {
        // POLLRDHUP, which the module map of glibc leaves out.
        let halfClosed: Int16 = 0x2000
        let hangUps = halfClosed | Int16(POLLHUP) | Int16(POLLERR)
        var state = pollfd(fd: descriptor, events: hangUps, revents: 0)
        return unsafe poll(&state, 1, 0) > 0 && state.revents & hangUps != 0
    }

    /// Whether the socket has the awaited readiness. After a long turn, libevent reports only the
    /// timer of such a socket, although the delay is this process's own. Makes a system call.
    var isReady: Bool {
        let events =
            (awaited.contains(.readable) ? POLLIN : 0) | (awaited.contains(.writable) ? POLLOUT : 0)
        var state = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        return unsafe poll(&state, 1, 0) > 0
    }

    /// Why the attempt to connect has failed; 0 if it has not. Can be read only once.
    var connectError: Int32 {
        var (code, size): (Int32, socklen_t) = (0, 4)
        return unsafe getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &size) == 0 ? code : errno
    }

    /// The bytes that the other side's kernel has not acknowledged yet. Makes a system call.
    var undeliveredCount: Int {
        var queued: Int32 = 0
        _ = unsafe ioctl(descriptor, UInt(TIOCOUTQ), &queued)
        return Int(queued) + (unsent?.count ?? 0)
    }

    /// Sends nothing more. The other side may go on.
    func endSending() {
        tls?.end()
        shutdown(descriptor, Int32(SHUT_WR))
    }

    /// Ends the TLS session, in order unless output is cut off.
    func endSession() {
        if unsent == nil { tls?.end() }
        tls = nil
    }

    /// Closes; what is unsent is lost.
    func release() {
        endSession()
        unsent = nil
        stopWatching()
        if descriptor >= 0 { Glibc.close(descriptor) }
        descriptor = -1
    }

    /// Frees the event, and hands the open descriptor to the caller.
    func detach() -> Int32 {
        stopWatching()
        return exchange(&descriptor, with: -1)
    }

    /// Frees the event, and leaves the descriptor open.
    func stopWatching() {
        if let event = unsafe event { unsafe event_free(event) }
        unsafe event = nil
        awaited = []
        timeLimit = .none
    }

    // MARK: Events

    /// Makes libevent call `ready` whenever the socket has this readiness; never if it is empty.
    func wake(when readiness: Readiness) {
        guard readiness != awaited, let event = unsafe event else { return }
        awaited = readiness
        unsafe register(event)
        if timeLimit != .none { startTimer() }
    }

    /// Registers the event anew, for `awaited` and without a timer.
    private func register(_ event: OpaquePointer) {
        unsafe event_del(event)
        let flags = Int16(awaited.rawValue | EV_PERSIST)
        unsafe event_assign(
            event, loop.base.pointer, descriptor, flags, socketReady,
            event_get_callback_arg(event))
        if awaited.isEmpty { return }
        let status = unsafe event_add(event, nil)
        precondition(status == 0, "out of memory")
    }

    /// Sets `timeLimit` to the time in so many seconds.
    func allow(seconds: Int) {
        timeLimit = .until(
            loop.monotonicNanoseconds + UInt64(max(0, seconds)) * 1_000_000_000)
    }

    private func startTimer() {
        guard let event = unsafe event else { return }
        // libevent 2.1.12 removes the whole event when its timer expires (event.c,
        // timeout_process), and does not always add it again. Then nobody watches the descriptor.
        if unsafe event_pending(event, Int16(EV_READ | EV_WRITE), nil) == 0 {
            unsafe register(event)
        }
        switch timeLimit {
        case .none: unsafe event_remove_timer(event)
        case .idle:
            var time = loop.idleTime
            unsafe event_add(event, &time)
        case .until(let end):
            let now = loop.monotonicNanoseconds
            var time = timeval(nanoseconds: end > now ? end - now : 0)
            unsafe event_add(event, &time)
        }
    }

    fileprivate func fired(_ what: Int32) {
        loop.beginTurn()
        if what != EV_READ || !joinsReadBatch { loop.parseReads() }
        if what & ~EV_TIMEOUT != 0 {
            ready()
            if case .until = timeLimit { startTimer() }
        } else if case .until(let end) = timeLimit, end > loop.monotonicNanoseconds {
            // The timer was early; see `timeval.init`.
            startTimer()
        } else {
            timedOut()
        }
    }

    /// Makes libevent call `ready` once, after all sockets that are ready already.
    func wakeSoon() {
        if let event = unsafe event { unsafe event_active(event, EV_READ, 0) }
    }

    // MARK: Bytes

    /// Reads once. TLS reads a whole record, whatever `bytesMax` is.
    @inline(__always)
    func receive(bytesMax: Int = .max) -> Received {
        if let tls { return unsafe tls.read(into: loop.inbox) }
        let count = unsafe recv(
            descriptor, loop.inbox.baseAddress, min(bytesMax, loop.inbox.count), 0)
        if count > 0 { return .bytes(count) }
        if count == 0 { return .end(isOrderly: true) }
        return errno == EAGAIN || errno == EINTR ? .nothing : .end(isOrderly: false)
    }

    /// Sends `bytes`, mostly with one system call, and keeps what the socket does not take. With a
    /// `body`, `bytes` ends with the body's first `copiedCount` bytes, and the rest is sent after
    /// it.
    @inline(__always)
    func send(_ bytes: Span<UInt8>, _ body: SharedBody? = nil, copiedCount: Int = 0) -> Sent {
        guard let count = unsent == nil ? write(bytes) : 0 else { return .failed }
        if count == bytes.count, copiedCount == body?.count ?? 0 { return .all }
        if unsent == nil { unsent = UnsentOutput() }
        unsent?.append(bytes.extracting(droppingLast: copiedCount), body)
        unsent?.removeFirst(count)
        return sendUnsent()
    }

    /// Sends more of what was kept.
    func sendUnsent() -> Sent {
        guard let output = unsent else { return .all }
        let end = max(0, output.count - Self.writeBytesMax)
        while output.count > end {
            guard let count = write(output) else { return .failed }
            if count == 0 { break }
            output.removeFirst(count)
        }
        if output.count > 0 { return .part }
        unsent = nil
        return .all
    }

    /// Writes once. Returns how many bytes the socket has taken; nil after an error.
    @inline(__always)
    private func write(_ bytes: Span<UInt8>) -> Int? {
        if let tls { return tls.write(bytes) }
        let count = unsafe bytes.withUnsafeBytes {
            unsafe Glibc.send(descriptor, $0.baseAddress, min($0.count, Self.writeBytesMax), 0)
        }
        return Self.taken(count)
    }

    private func write(_ output: UnsentOutput) -> Int? {
        guard let tls else {
            return Self.taken(output.write(to: descriptor, bytesMax: Self.writeBytesMax))
        }
        let bytes = output.next
        return tls.write(bytes.span)
    }

    @inline(__always)
    private static func taken(_ result: Int) -> Int? {
        result >= 0 ? result : errno == EAGAIN || errno == EINTR ? 0 : nil
    }
}

private func socketReady(_: Int32, _ what: Int16, _ context: UnsafeMutableRawPointer?) {
    guard let context = unsafe context else { preconditionFailure("an event without its socket") }
    unsafe Unmanaged<Socket>.fromOpaque(context).takeUnretainedValue().fired(Int32(what))
}

/// Opens a non-blocking socket. If the result is below 0, errno says why.
func openSocket(family: Int32) -> Int32 {
    socket(family, Int32(SOCK_STREAM.rawValue) | O_NONBLOCK | O_CLOEXEC, 0)
}

func setOption(_ descriptor: Int32, _ level: Int32, _ name: Int32, _ values: Int32...) {
    let status = unsafe setsockopt(descriptor, level, name, values, socklen_t(4 * values.count))
    assert(status == 0, "setsockopt \(name) failed: errno \(errno)")
}
