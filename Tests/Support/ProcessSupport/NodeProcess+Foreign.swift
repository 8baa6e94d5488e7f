import TestSupport

/// What clients of other registries send.
extension NodeProcess {
    static let foreignProtocols = """
        [consul]
        enabled = true
        [eureka]
        enabled = true
        [envoy]
        enabled = true
        [dns]
        listen = "127.0.0.1:0"

        """

    /// `source`: the last number of the address on loopback that it comes from.
    @discardableResult
    func send(
        _ method: String, _ target: String, _ body: String = "", source: UInt8 = 1,
        _ headers: [String] = []
    ) throws -> HTTPReply {
        let head = HTTPRequest.head(
            method, target, headers + ["Content-Length: \(body.utf8.count)"])
        return try connect(source: source).exchange(head + "\r\n" + body)
    }

    /// A PUT below /v1/agent/.
    @discardableResult
    func agent(_ path: String, _ body: String = "", source: UInt8 = 1, _ headers: [String] = [])
        throws -> HTTPReply
    {
        try send("PUT", "/v1/agent/" + path, body, source: source, headers)
    }

    /// `more`: further members of the instance, each behind a comma.
    @discardableResult
    func eureka(_ id: String, app: String = "DEMO.APP", port: UInt16 = 80, _ more: String = "")
        throws -> HTTPReply
    {
        let body = """
            {"instance":{"instanceId":"\(id)","hostName":"host","app":"\(app)","ipAddr":"127.0.0.1",
            "port":{"$":\(port),"@enabled":"true"},"dataCenterInfo":{"name":"MyOwn"}\(more)}}
            """
        return try send("POST", "/eureka/apps/\(app)", body)
    }

    /// The JSON response to a GET below /eureka/.
    func eurekaJSON(_ path: String) throws -> JSON {
        try get("/eureka/" + path, ["Accept: application/json"]).json
    }

    /// The port of a protocol's own listener.
    func port(of name: String) throws -> UInt16 {
        guard let port = Self.port("\(name) on", child) else {
            throw Failure("no port for \(name)")
        }
        return port
    }
}
