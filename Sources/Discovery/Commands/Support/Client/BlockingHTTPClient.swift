internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import Dispatch
internal import Synchronization

/// Makes the HTTP calls of a command, with its token and certificates. The caller waits.
final class BlockingHTTPClient: Sendable {
    private let credentials: CommandCredentials
    /// The names by which the user knows the cluster. Any node may show a certificate for them.
    private let names: [String]
    private let group: LoopGroup

    /// `nodes`: the addresses that may be called.
    init(for nodes: [ServerAddress]) throws(CommandFailure) {
        credentials = try CommandCredentials(for: nodes)
        names = nodes.filter { $0.isSecure && $0.isName }.map(\.host)
        do throws(LoopError) {
            group = try LoopGroup.start(
                LoopGroup.makeHandles(count: 1), LoopConfiguration(listeners: [])
            ) { _ in nil }
        } catch {
            throw .broken("\(error)")
        }
    }

    deinit {
        group.stop()
        group.join()
    }

    /// A call with the credentials. `adjust` adds headers and a body.
    func request(
        _ method: Method, _ target: String, at node: ServerAddress, milliseconds: Int,
        bytesMax: Int,
        adjust: (inout OutgoingCall) -> Void = { _ in }
    ) -> OutgoingCall {
        let present = credentials.present
        var call = OutgoingCall(
            method, node.path + target, at: CallAddress(node, present.authorities, aliases: names),
            timeoutMilliseconds: milliseconds, replyBytesMax: bytesMax)
        if !present.token.isEmpty { call.headers = [("Discovery-Token", present.token)] }
        adjust(&call)
        return call
    }

    /// Adds no credentials, so the call may go to a server that is no node.
    func send(_ call: OutgoingCall) -> CallOutcome {
        let outcome = Mutex(CallOutcome.failure(.stopped))
        let done = DispatchSemaphore(value: 0)
        group.handles[0].perform { loop in
            loop.call(call) { result in
                outcome.withLock { $0 = result }
                done.signal()
            }
        }
        done.wait()
        return outcome.withLock { $0 }
    }
}

extension CallAddress {
    /// The CAs are used only if the endpoint asks for TLS.
    init(_ endpoint: ServerAddress, _ authorities: TrustedCAs?, aliases: [String] = []) {
        self.init(
            host: endpoint.host, port: endpoint.port,
            authorities: endpoint.isSecure ? authorities : nil, aliases: aliases)
    }
}

extension CallFailure {
    /// A port with TLS ends a plain connection without a word.
    func explanation(at node: ServerAddress) -> String {
        guard self == .closed, !node.isSecure else { return description }
        return "\(self); if the port has TLS, call https://\(node) and set DISCOVERY_CA"
    }
}
