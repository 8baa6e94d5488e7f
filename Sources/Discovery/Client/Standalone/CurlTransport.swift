#if !Integrations
/// The reason why a request has no usable response.
struct RequestFailure: Error, Equatable, CustomStringConvertible {
    let description: String
}

/// Sends requests with libcurl. docs/internals/clients.md says why URLSession is not used.
struct CurlTransport: TokenTransport {
    var configuration: ClientConfiguration

    var token: String {
        get { ClientConfiguration.trimmed(configuration.token) }
        set { configuration.token = newValue }
    }

    func send(
        _ request: RegistryRequest, to node: String, within time: Duration
    ) async throws -> [UInt8] {
        // libcurl's own time-out leaves out the wait for a free connection.
        try await withThrowingTaskGroup { group in
            group.addTask { try await CurlLoop.shared.load(encode(request, for: node)) }
            group.addTask {
                try await Task.sleep(for: time)
                throw NoAnswer()
            }
            defer { group.cancelAll() }
            guard let first = try await group.next() else { throw NoAnswer() }
            return first
        }
    }

    private func encode(_ request: RegistryRequest, for node: String) -> CurlTransfer.Request {
        let scheme = configuration.usesTLS ? "https" : "http"
        let query = request.method == .get ? "?\(request.form)" : ""
        var headers = token.isEmpty ? [] : ["Discovery-Token: \(token)"]
        if let hold = request.holdMilliseconds { headers.append("x1-bmspy-timeout: \(hold)") }
        return CurlTransfer.Request(
            url: "\(scheme)://\(node)/discovery/\(request.route)\(query)", headers: headers,
            form: request.method == .post ? request.form : nil,
            bytesMax: configuration.answerBytesMax)
    }
}
#endif
