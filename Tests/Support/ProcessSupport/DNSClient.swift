import Foundation
import TestSupport

/// Asks a node's DNS port, over UDP unless a test says otherwise.
struct DNSClient {
    enum Kind: UInt8 {
        case a = 1
        case ns = 2
        case cname = 5
        case soa = 6
        case text = 16
        case aaaa = 28
        case srv = 33
        case transfer = 252
        case any = 255
    }

    let port: UInt16

    init(_ node: NodeProcess) throws { port = try node.port(of: "DNS") }

    /// `size`: what it offers by EDNS.
    static func query(_ name: String, _ kind: Kind = .a, size: UInt16? = nil) -> [UInt8] {
        var bytes: [UInt8] = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, size == nil ? 0 : 1]
        for label in name.split(separator: ".") { bytes += [UInt8(label.utf8.count)] + label.utf8 }
        bytes += [0, 0, kind.rawValue, 0, 1]
        if let size { bytes += [0, 0, 41, UInt8(size >> 8), UInt8(size & 0xFF), 0, 0, 0, 0, 0, 0] }
        return bytes
    }

    static func framed(_ message: [UInt8]) -> [UInt8] {
        [UInt8(message.count >> 8), UInt8(message.count & 0xFF)] + message
    }

    func ask(_ name: String, _ kind: Kind = .a, size: UInt16? = nil, source: UInt8 = 1) throws
        -> DNSResponse
    {
        try exchange([Self.query(name, kind, size: size)], source: source)
    }

    /// Returns the first response.
    func exchange(_ messages: [[UInt8]], source: UInt8 = 1) throws -> DNSResponse {
        let socket = try TestSocket(
            accepted: LoopbackSocket.datagrams(to: port, from: "127.0.0.\(source)"))
        for message in messages { socket.send(message) }
        guard socket.isReadable(within: 10_000), let bytes = socket.receiveSome() else {
            throw Failure("no response")
        }
        return try DNSResponse(bytes)
    }

    func connect() throws -> TestSocket {
        let socket = TestSocket()
        guard socket.connect(port: port) == 0 else { throw Failure("no connection") }
        return socket
    }

    static func response(on socket: TestSocket) throws -> DNSResponse {
        while true {
            let bytes = socket.pending
            if bytes.count >= 2, case let end = 2 + Int(bytes[0]) << 8 + Int(bytes[1]),
                bytes.count >= end
            {
                socket.pending.removeFirst(end)
                return try DNSResponse(Array(bytes[2..<end]))
            }
            guard let more = socket.receiveSome() else {
                throw Failure("closed instead of a response")
            }
            socket.pending += more
        }
    }
}

/// Records are text, sorted: an address, a name, `PRIORITY WEIGHT PORT TARGET`, or `SOA`.
struct DNSResponse {
    let bytes: [UInt8]
    private(set) var answers: [String] = []
    private(set) var first: String?
    private(set) var authorities: [String] = []
    /// Each behind its name, and without the OPT record.
    private(set) var additions: [String] = []

    var code: Int { Int(bytes[3] & 15) }
    var isTruncated: Bool { bytes[2] & 2 != 0 }

    init(_ bytes: [UInt8]) throws {
        self.bytes = bytes
        var position = 12
        for _ in 0..<number(4) { position = name(at: position).end + 4 }
        for section in [6, 8, 10] {
            for _ in 0..<number(section) {
                let (owner, end) = name(at: position)
                position = end + 10 + number(end + 8)
                guard let text = text(ofType: number(end), end + 10..<position) else { continue }
                switch section {
                case 6: answers.append(text)
                case 8: authorities.append(text)
                default: additions.append("\(owner) \(text)")
                }
            }
        }
        guard position == bytes.count else { throw Failure("bytes behind the records: \(bytes)") }
        (first, answers, additions) = (answers.first, answers.sorted(), additions.sorted())
    }

    private func number(_ position: Int) -> Int {
        Int(bytes[position]) << 8 | Int(bytes[position + 1])
    }

    private func name(at position: Int) -> (text: String, end: Int) {
        let length = Int(bytes[position])
        if length == 0 { return ("", position + 1) }
        if length >= 0xC0 { return (name(at: number(position) & 0x3FFF).text, position + 2) }
        let (label, rest) = (
            bytes[position + 1...position + length], name(at: position + length + 1)
        )
        return (String(decoding: label, as: UTF8.self) + "." + rest.text, rest.end)
    }

    private func text(ofType type: Int, _ data: Range<Int>) -> String? {
        let start = data.lowerBound
        return switch DNSClient.Kind(rawValue: UInt8(type)) {
        case .a: bytes[data].map { "\($0)" }.joined(separator: ".")
        case .aaaa: (0..<8).map { String(number(start + 2 * $0), radix: 16) }.joined(separator: ":")
        case .cname, .ns: name(at: start).text
        case .srv: (0..<3).map { "\(number(start + 2 * $0)) " }.joined() + name(at: start + 6).text
        case .soa: "SOA"
        default: nil
        }
    }
}
