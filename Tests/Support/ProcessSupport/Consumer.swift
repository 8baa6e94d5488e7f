import TestSupport
import Testing

/// Asks for demo.app over and over, as the Go clients do.
struct Consumer {
    let client: HTTPClient
    private let node: NodeProcess
    private(set) var latest = 0
    private var isHanging = false

    init(_ node: NodeProcess) throws {
        self.node = node
        client = try node.connect()
    }

    /// Sends the next poll and waits until the node holds it.
    mutating func hang() throws {
        try client.send(
            HTTPRequest.get(
                "/discovery/polls?env=dev&hostname=me&appid=demo.app&latest_timestamp=\(latest)"))
        isHanging = true
        guard try node.holds(1) else { throw Failure("the poll is not held") }
    }

    /// The hostnames of the next answer.
    mutating func next() throws -> [String] {
        if !isHanging {
            try client.send(
                HTTPRequest.get(
                    "/discovery/polls?env=dev&hostname=me&appid=demo.app"
                        + "&latest_timestamp=\(latest)"))
        }
        isHanging = false
        let reply = try client.reply(within: 5)
        guard try reply.code == 0 else { throw Failure("answered \(reply.text)") }
        let app = try reply.json["data"]["demo.app"]
        let newer = try app["latest_timestamp"].int
        guard newer > latest else { throw Failure("\(newer) is not after \(latest)") }
        latest = newer
        return try app.hostnames
    }
}
