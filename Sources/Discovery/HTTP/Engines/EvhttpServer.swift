internal import CLibevent
internal import Glibc
internal import Synchronization

/// The evhttp of one loop, which accepts the connections of its listeners. Loop thread only.
///
/// evhttp never reads or writes a socket: it would make seven system calls for a request where two
/// are enough, bypass TLS and the `FrameGuard`, and not notice a hang-up during a long poll. So
/// `accept` takes each socket away from evhttp before the loop waits again.
///
/// evhttp's listeners accept until no client is left. They are therefore on an event base of their
/// own, which runs only in `accept`, for one client. The `Listener` keeps its limits that way.
@safe final class EvhttpServer {
    /// What evhttp keeps for a connection and its pending request, with libevent 2.1.12.
    static let connectionBytes = 2_304

    private let http: OpaquePointer
    /// Has the buffers of the connections, and must outlive `http`.
    private let base: EventBase
    private let acceptingBase: EventBase
    private let group: GroupState
    /// For all loops together.
    private let connectionsMax: Int
    /// evhttp's listeners by `Listener.position`. They are disabled outside of `accept`.
    private var listeners: [Int: OpaquePointer] = unsafe [:]
    /// The listener and the new connection's buffers, during `accept`.
    private var accepting: (listener: OpaquePointer?, buffers: EvhttpConnection.Buffers?)
    /// The request that evhttp has parsed, until its `EvhttpConnection` takes it.
    var parsed: EvhttpConnection.PendingRequest?
    /// Called once for each connection that evhttp has accepted and can no longer serve.
    var onGiveUp: () -> Void = {}

    /// `bytesMax`: evhttp's share of the memory. nil if descriptors or memory have run out.
    init?(on base: EventBase, in group: GroupState, bytesMax: Int) {
        guard let acceptingBase = EventBase(usesEpoll: false),
            let http = unsafe evhttp_new(base.pointer)
        else { return nil }
        unsafe self.http = http
        (self.base, self.acceptingBase, self.group) = (base, acceptingBase, group)
        connectionsMax = bytesMax / Self.connectionBytes
        // All nine methods of evhttp: the frame guard decides.
        unsafe evhttp_set_allowed_methods(http, 0x1FF)
        unsafe evhttp_set_default_content_type(http, nil)
        // Passing `self` unretained is safe: `deinit` frees `http`, which ends its callbacks.
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe evhttp_set_gencb(http, { unsafe EvhttpServer.at($1).parsed = $0 }, context)
        unsafe evhttp_set_bevcb(http, { unsafe EvhttpServer.at($1).makeBuffers() }, context)
    }

    deinit { unsafe evhttp_free(http) }

    private static func at(_ context: UnsafeMutableRawPointer?) -> EvhttpServer {
        guard let context = unsafe context else { preconditionFailure("a callback without server") }
        return unsafe Unmanaged<EvhttpServer>.fromOpaque(context).takeUnretainedValue()
    }

    // MARK: The share of the memory

    /// Whether one more connection fits into evhttp's share. Loops that ask at the same moment may
    /// exceed the share by one connection each.
    var hasRoom: Bool { group.evhttpCount.load(ordering: .relaxed) < connectionsMax }

    func count(connections difference: Int) {
        group.evhttpCount.add(difference, ordering: .relaxed)
    }

    /// Tells the log, once for all loops, that a connection takes the direct engine.
    func reportFullShare() {
        if group.hasReportedEvhttpShare.exchange(true, ordering: .relaxed) { return }
        LoopLog.write(
            .warning,
            "evhttp's share of limits.memory_megabytes is full at \(connectionsMax) connections: "
                + "further connections use the direct engine")
    }

    // MARK: Accepting

    /// Lets evhttp accept one client of a socket that listens.
    func accept(from listener: Listener) -> Listener.Arrival {
        let acceptor = unsafe listeners[listener.position] ?? bind(listener)
        unsafe accepting = (acceptor, nil)
        unsafe evconnlistener_enable(acceptor)
        unsafe event_base_loop(acceptingBase.pointer, EVLOOP_ONCE | EVLOOP_NONBLOCK)
        unsafe evconnlistener_disable(acceptor)
        if unsafe event_base_got_break(acceptingBase.pointer) != 0 { return .exhausted }
        guard let buffers = unsafe accepting.buffers else { return .nobody }
        let connection = unsafe EvhttpConnection(owning: buffers, of: self)
        let descriptor = unsafe bufferevent_getfd(buffers)
        unsafe bufferevent_setfd(buffers, -1)
        return .client(descriptor, connection.client, connection)
    }

    private func bind(_ listener: Listener) -> OpaquePointer {
        // A backlog of 0 tells libevent that the socket listens already.
        guard
            let acceptor = unsafe evconnlistener_new(
                acceptingBase.pointer, nil, nil, LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_DISABLED, 0,
                listener.descriptor), unsafe evhttp_bind_listener(http, acceptor) != nil
        else { preconditionFailure("out of memory") }
        // This callback gets no context of ours, so it reports through the base.
        unsafe evconnlistener_set_error_cb(acceptor) { acceptor, _ in
            if !Listener.isExhausted(errno) { return }
            unsafe event_base_loopbreak(evconnlistener_get_base(acceptor))
        }
        unsafe listeners[listener.position] = acceptor
        return unsafe acceptor
    }

    /// evhttp calls this between accepting a client and looking for the next one.
    private func makeBuffers() -> EvhttpConnection.Buffers {
        unsafe evconnlistener_disable(accepting.listener)
        // With this option evhttp leaves the closing to the buffers, which will have no socket.
        let options = Int32(BEV_OPT_CLOSE_ON_FREE.rawValue)
        guard let buffers = unsafe bufferevent_socket_new(base.pointer, -1, options) else {
            preconditionFailure("out of memory")
        }
        unsafe accepting.buffers = buffers
        return unsafe buffers
    }
}
