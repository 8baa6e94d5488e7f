internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// A node's response to a request of the native API.
struct NodeResponse {
    static let unstored =
        "not on disk yet: the node's store is behind or failing; see the node's log"

    let node: ServerAddress
    let code: ResultCode
    let message: String
    /// The whole body, for `--json`, which keeps what a later release has added.
    let tree: JSONTree

    init(_ outcome: CallOutcome, to route: Route, of node: ServerAddress) throws(CommandFailure) {
        let body: [UInt8]
        switch outcome {
        case .failure(let failure): throw .inconclusive(failure.explanation(at: node))
        case .success(let reply) where reply.status == 200: body = reply.body
        // The request has reached no registry, or one that lacks the route.
        case .success(let reply) where (400..<500).contains(reply.status):
            var text = String(decoding: reply.body.prefix(200), as: UTF8.self)
            if !node.path.isEmpty { text += "; is \(node.path) before /discovery right?" }
            if reply.status == 404, !route.isOfBilibili {
                text =
                    "no route \(route.name): is this a bilibili node, or an old release? (\(text))"
            }
            throw .refused(code: ResultCode(reply.status), message: text)
        case .success(let reply):
            // `discovery forward` gives the cause in the body.
            let text = String(decoding: reply.body.prefix(200), as: UTF8.self)
            let cause = reply.status == 503 && !text.isEmpty ? ": \(text)" : ""
            throw .inconclusive("answered with HTTP status \(reply.status)\(cause)")
        }
        do throws(Rejection) {
            tree = try JSONTree.read(body.span, "the answer")
        } catch {
            throw .inconclusive(error.message)
        }
        guard let code = tree["code"].integerIfAny else {
            throw .inconclusive("the answer is not from a registry; check the address")
        }
        (self.node, self.code, message) = (node, ResultCode(Int(code)), tree["message"].text)
    }

    var rawData: JSONTree { tree["data"] }

    /// Throws unless the request has succeeded. `notFound`: the message for that code.
    @discardableResult
    func checked(_ notFound: String = "") throws(CommandFailure) -> NodeResponse {
        if code == .success { return self }
        // Messages name the parameter of the API.
        let message = message.replacing("force=true", with: "--force")
        throw code == .notFound ? .negative(notFound) : .refused(code: code, message: message)
    }

    func data<Body: JSONCodable>(_ type: Body.Type = Body.self) throws(CommandFailure) -> Body {
        try decode(try checked().rawData)
    }

    func decode<Body: JSONCodable>(_ part: JSONTree) throws(CommandFailure) -> Body {
        try reading { () throws(Rejection) in try Body(json: part) }
    }

    /// A body that cannot be read proves nothing, like one that has not come.
    func reading<Body>(_ read: () throws(Rejection) -> Body) throws(CommandFailure) -> Body {
        do throws(Rejection) {
            return try read()
        } catch {
            throw .inconclusive("\(node): the response cannot be read: \(error.message)")
        }
    }
}
