import TestSupport

extension TestSocket {
    /// `source`: the last number of the address on loopback that it connects from.
    convenience init(
        port: UInt16, ipv6: Bool = false, receiveBufferBytes: Int32? = nil, source: UInt8 = 1
    ) {
        self.init(ipv6: ipv6, receiveBufferBytes: receiveBufferBytes)
        let code = connect(port: port, from: "127.0.0.\(source)")
        precondition(code == 0, "connect to port \(port) failed: errno \(code)")
    }

    /// The error of connecting to that port of 127.0.0.1; 0 when it is open.
    static func connectError(port: UInt16) -> Int32 { TestSocket().connect(port: port) }

    /// Everything up to the end of the stream.
    func receiveAll() -> String {
        var bytes: [UInt8] = pending
        pending = []
        while let more = receiveSome() { bytes += more }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// One reply, by its Content-Length; what follows it is kept for the next call.
    func receiveReply(toHead: Bool = false) -> Reply? {
        var awaited = 0
        while true {
            if pending.count >= awaited {
                switch Reply.parse(pending, toHead: toHead) {
                case .whole(let reply, let count):
                    pending.removeFirst(count)
                    return reply
                // Parsing a large reply again with each piece would take seconds.
                case .unfinished(let count): awaited = count
                }
            }
            guard let more = receiveSome() else { return nil }
            pending += more
        }
    }
}

struct Reply {
    var statusLine: String
    var headers: [(name: String, value: String)]
    var body: String

    var status: Int { Int(statusLine.split(separator: " ").dropFirst().first ?? "") ?? 0 }

    func header(_ name: String) -> String? {
        headers.first { $0.name.lowercased() == name.lowercased() }?.value
    }

    func headerCount(_ name: String) -> Int {
        headers.count { $0.name.lowercased() == name.lowercased() }
    }

    enum Parsed {
        case whole(Reply, byteCount: Int)
        /// So many bytes are needed at least.
        case unfinished(byteCount: Int)
    }

    static func parse(_ bytes: [UInt8], toHead: Bool) -> Parsed {
        var end = 0
        while end + 4 <= bytes.count, bytes[end..<end + 4] != [13, 10, 13, 10] { end += 1 }
        if end + 4 > bytes.count { return .unfinished(byteCount: 0) }
        let head = String(decoding: bytes[..<end], as: UTF8.self)
        var lines = head.split(separator: "\r\n").map(String.init)
        var reply = Reply(statusLine: lines.removeFirst(), headers: [], body: "")
        for line in lines {
            let parts = line.split(separator: ":", maxSplits: 1)
            let value = parts.count > 1 ? parts[1].drop { $0 == " " } : ""
            reply.headers.append((String(parts[0]), String(value)))
        }
        if reply.status == 100 { return .whole(reply, byteCount: end + 4) }
        let length = toHead ? 0 : Int(reply.header("content-length") ?? "") ?? 0
        let count = end + 4 + length
        if bytes.count < count { return .unfinished(byteCount: count) }
        reply.body = String(decoding: bytes[end + 4..<count], as: UTF8.self)
        return .whole(reply, byteCount: count)
    }
}
