import TestSupport

/// One stream of ADS.
struct ADS {
    let client: HTTP2Client
    let stream: Int
    private let introduction: [UInt8]
    /// How long a response may take.
    var waitMilliseconds = TestSocket.waitMilliseconds

    init(
        _ node: NodeProcess, _ introduction: [UInt8] = XDSMessages.node(),
        headers: [(String, String)] = [], window: Int = 1 << 30
    ) throws {
        let socket = TestSocket()
        guard socket.connect(port: node.port) == 0 else { throw Failure("no connection") }
        (client, self.introduction) = (HTTP2Client(socket, window: window), introduction)
        stream = client.open(HTTP2Client.head(XDSMessages.path) + headers)
    }

    func ask(_ type: String, _ names: [String], version: String = "", error: String? = nil) {
        client.send(
            XDSMessages.request(type, names, node: introduction, version: version, error: error),
            on: stream)
    }

    var event: HTTP2Client.Event? { client.next(on: stream, within: waitMilliseconds) }

    func next(_ type: String) throws -> Proto {
        let event = event
        guard case .message(let bytes)? = event, Proto(bytes)[4].text == type else {
            throw Failure("no \(type): \(String(describing: event))")
        }
        return Proto(bytes)
    }

    func names(_ type: String) throws -> [String] { try next(type).all(2).map { $0[2, 1].text } }

    /// The name, and for each locality `PRIORITY ZONE/WEIGHT HOST:PORT/WEIGHT…`.
    func endpoints() throws -> [String] {
        let resource = try next(XDSMessages.endpoints)[2, 2]
        return [resource[1].text]
            + resource.all(2).map { group in
                let members = group.all(2).map {
                    " \($0[1, 1, 1, 2].text):\($0[1, 1, 1, 3].number)/\($0[4, 1].number)"
                }
                return "\(group[5].number) \(group[1, 2].text)/\(group[3, 1].number)"
                    + members.joined()
            }
    }
}
