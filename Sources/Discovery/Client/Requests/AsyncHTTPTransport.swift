#if Integrations
internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
#endif

struct NoAnswer: Error, CustomStringConvertible {
    var description: String { "no answer in time" }
}

#if Integrations
/// Sends requests with AsyncHTTPClient, which has a pool of connections to each node.
struct AsyncHTTPTransport: Transport {
    let client: HTTPClient
    let answerBytesMax: Int
    /// Empty: none.
    var token = ""
    var usesTLS = false

    /// The HTTP client that is used by default. It is never shut down, like the threads it runs on.
    static let shared: HTTPClient = {
        var configuration = HTTPClient.Configuration()
        // Polls take half a minute. Traced, their spans would only hide the others.
        configuration.tracing.tracer = nil
        // No node redirects.
        configuration.redirectConfiguration = .disallow
        configuration.timeout.connect = .seconds(3)
        // A node that refuses connections is gone, so the next one is asked without a retry.
        configuration.connectionPool.retryConnectionEstablishment = false
        // Each poll holds a connection, and writes must not wait for it.
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 256
        return HTTPClient(
            eventLoopGroup: HTTPClient.defaultEventLoopGroup, configuration: configuration)
    }()

    func send(
        _ request: RegistryRequest, to node: String, within time: Duration
    ) async throws -> [UInt8] {
        let address = "\(usesTLS ? "https" : "http")://\(node)/discovery/\(request.route)"
        var outgoing: HTTPClientRequest
        switch request.method {
        case .get: outgoing = HTTPClientRequest(url: "\(address)?\(request.form)")
        case .post:
            outgoing = HTTPClientRequest(url: address)
            outgoing.method = .POST
            outgoing.headers.add(
                name: "Content-Type", value: "application/x-www-form-urlencoded")
            outgoing.body = .bytes(ByteBuffer(string: request.form))
        }
        if !token.isEmpty {
            // The program's own client may follow redirects. It then drops only `Authorization`.
            let isOwn = client === Self.shared
            outgoing.headers.add(
                name: isOwn ? "Discovery-Token" : "Authorization",
                value: isOwn ? token : "Bearer \(token)")
        }
        if let hold = request.holdMilliseconds {
            outgoing.headers.add(name: "x1-bmspy-timeout", value: "\(hold)")
        }
        return try await carryOut(outgoing, within: time)
    }

    /// Sends a request, and waits for the whole answer until `time` is over. The deadline of
    /// AsyncHTTPClient covers only the head of the answer.
    private func carryOut(
        _ request: HTTPClientRequest, within time: Duration
    ) async throws -> [UInt8] {
        try await withThrowingTaskGroup(of: [UInt8].self) { group in
            group.addTask {
                let answer = try await client.execute(
                    request, deadline: .now() + TimeAmount(time))
                guard answer.status == .ok else { throw BadStatus(status: answer.status.code) }
                let body = try await answer.body.collect(upTo: answerBytesMax)
                return Array(body.readableBytesView)
            }
            group.addTask {
                try await Task.sleep(for: time)
                throw NoAnswer()
            }
            defer { group.cancelAll() }
            guard let first = try await group.next() else { throw NoAnswer() }
            return first
        }
    }
}
#endif
