internal import CLibevent
internal import Glibc

/// One listening socket. Loop thread only.
@safe final class Listener {
    /// Connections that the kernel keeps until they are accepted. It may keep fewer, see
    /// net.core.somaxconn.
    private static let backlog: Int32 = 4096

    fileprivate let loop: EventLoop
    /// Position in `LoopConfiguration.listeners`.
    let position: Int
    private let address: SocketAddress
    /// The bound socket. `socket` owns it once there is one.
    private let descriptor: Int32
    /// nil until `open`.
    private var socket: OpaquePointer?
    private var isClosed = false
    /// See `ListenerConfiguration.isReserved`.
    let isReserved: Bool
    /// What new connections are encrypted with; nil: they are not.
    var certificate: Certificate?
    /// The bound port, also when 0 was configured.
    let port: UInt16

    /// Binds; connections are refused until `open`.
    init(
        _ loop: EventLoop, position: Int, at address: SocketAddress, shared: Bool, reserved: Bool,
        certificate: Certificate?
    ) throws(LoopError) {
        let descriptor = try address.bind(sharesPort: shared)
        guard let port = SocketAddress.port(of: descriptor) else {
            Glibc.close(descriptor)
            throw .outOfMemory
        }
        self.loop = loop
        self.address = address
        self.descriptor = descriptor
        isReserved = reserved
        self.certificate = certificate
        self.position = position
        self.port = port
    }

    var isListening: Bool { unsafe socket != nil }

    /// Starts to listen. Nothing is accepted before the loop runs.
    func open() throws(LoopError) {
        SocketAddress.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
        let flags = UInt32(LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC)
        // Passing `self` unretained is safe: `close` frees the socket, which ends its callbacks.
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        guard
            let socket = unsafe evconnlistener_new(
                loop.base.pointer, connectionAccepted, context, flags, Self.backlog, descriptor)
        else {
            let failure = address.failure(errno)
            SocketAddress.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 0)
            throw failure
        }
        unsafe self.socket = socket
        unsafe evconnlistener_set_error_cb(socket, acceptFailed)
    }

    func setAccepting(_ isAccepting: Bool) {
        guard let socket = unsafe socket else { return }
        if isAccepting {
            unsafe evconnlistener_enable(socket)
        } else {
            unsafe evconnlistener_disable(socket)
        }
    }

    /// Frees the listening socket. Idempotent.
    func close() {
        if isClosed { return }
        isClosed = true
        if let socket = unsafe socket {
            unsafe evconnlistener_free(socket)
        } else {
            Glibc.close(descriptor)
        }
    }

    deinit { close() }
}

private func connectionAccepted(
    _: OpaquePointer?, _ descriptor: Int32, _ address: UnsafeMutablePointer<sockaddr>?,
    _ size: Int32, _ context: UnsafeMutableRawPointer?
) {
    guard let context = unsafe context else { preconditionFailure("an accept without listener") }
    let bytes = unsafe UnsafeRawBufferPointer(start: address, count: Int(size))
    let listener = unsafe Unmanaged<Listener>.fromOpaque(context).takeUnretainedValue()
    listener.loop.accepted(descriptor, by: listener, from: unsafe SourceAddress(bytes))
}

/// Called when accept() has failed because descriptors or memory have run out.
private func acceptFailed(_: OpaquePointer?, _ context: UnsafeMutableRawPointer?) {
    guard let context = unsafe context else { preconditionFailure("an accept without listener") }
    unsafe Unmanaged<Listener>.fromOpaque(context).takeUnretainedValue().loop.acceptFailed()
}
