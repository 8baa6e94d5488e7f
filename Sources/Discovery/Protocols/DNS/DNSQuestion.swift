internal import DiscoveryCore

/// The response codes of RFC 1035, and that of RFC 6891 for an unknown version of EDNS.
enum DNSCode: UInt8 {
    case noError, formatError, serverFailure, noSuchName, notImplemented, refused
    case badVersion = 16
}

enum DNSType {
    static let a: UInt16 = 1
    static let ns: UInt16 = 2
    static let cname: UInt16 = 5
    static let soa: UInt16 = 6
    static let aaaa: UInt16 = 28
    static let srv: UInt16 = 33
    static let opt: UInt16 = 41
    /// The two kinds of zone transfer.
    static let transfers: ClosedRange<UInt16> = 251...252
    static let any: UInt16 = 255

    static func of(address: [UInt8]) -> UInt16 { address.count == 4 ? a : aaaa }
}

/// A query as it came over the wire.
struct DNSQuestion {
    static let headerBytes = 12
    static let nameBytesMax = 255

    /// The header, and the question if it could be read. The response repeats it byte for byte,
    /// because resolvers vary the case of letters against forgery.
    private(set) var bytes: [UInt8]
    /// Where each label's text is in `bytes`.
    private(set) var labels: [Range<Int>] = []
    private(set) var type: UInt16 = 0
    /// The largest datagram that the client takes; nil without EDNS.
    private(set) var datagramBytes: Int?
    /// The bit DO, which the response repeats (RFC 3225 3).
    private(set) var takesDNSSEC = false
    /// Why the query cannot be answered.
    private(set) var problem: DNSCode?

    var hasQuestion: Bool { bytes.count > Self.headerBytes }

    /// Nil for what must get no response: less than a header, or a response, which could bounce
    /// between two servers for ever.
    init?(_ message: Span<UInt8>) {
        guard message.count >= Self.headerBytes, message[2] & 0x80 == 0 else { return nil }
        bytes = message.extracting(..<Self.headerBytes).copied
        // Other operations have the same sections, and their refusal needs the OPT record too.
        problem = read(message)
        if message[2] & 0x78 != 0 { problem = .notImplemented }
    }

    private mutating func read(_ message: Span<UInt8>) -> DNSCode? {
        var position = Self.headerBytes
        guard message.number(at: 4) == 1 else {
            for _ in 0..<(message.number(at: 4) ?? 0) {
                guard let end = message.endOfName(at: position) else { return .formatError }
                position = end + 4
            }
            _ = readRecords(message, from: position)
            return .formatError
        }
        labels.reserveCapacity(8)
        while position < message.count, message[position] != 0 {
            // The first name has nothing before it that a pointer could mean.
            let end = position + 1 + Int(message[position])
            guard message[position] < 64, end - Self.headerBytes < Self.nameBytesMax else {
                return .formatError
            }
            labels.append(position + 1..<end)
            position = end
        }
        guard let type = message.number(at: position + 1),
            let queryClass = message.number(at: position + 3)
        else { return .formatError }
        (self.type, bytes) = (type, message.extracting(..<(position + 5)).copied)
        if let problem = readRecords(message, from: bytes.count) { return problem }
        let isInternet = queryClass == 1 || queryClass == 255
        return isInternet && !DNSType.transfers.contains(type) ? nil : .refused
    }

    /// Skips all records but OPT.
    private mutating func readRecords(_ message: Span<UInt8>, from start: Int) -> DNSCode? {
        var (position, count, version) = (start, 0, UInt8(0))
        for place in [6, 8, 10] { count += Int(message.number(at: place) ?? 0) }
        for _ in 0..<count {
            guard let end = message.endOfName(at: position) else { return .formatError }
            position = end
            guard let length = message.number(at: position + 8),
                position + 10 + Int(length) <= message.count
            else { return .formatError }
            if message.number(at: position) == DNSType.opt {
                if datagramBytes != nil { return .formatError }
                datagramBytes = Int(message.number(at: position + 2) ?? 0)
                (version, takesDNSSEC) = (message[position + 5], message[position + 6] >= 0x80)
            }
            position += 10 + Int(length)
        }
        return version == 0 ? nil : .badVersion
    }

    /// The labels in lower case.
    var name: [[UInt8]] {
        labels.map { bytes[$0].lowercased }
    }
}

extension Span<UInt8> {
    /// Nil if no whole name is there. A pointer ends a name, and is never followed.
    fileprivate func endOfName(at start: Int) -> Int? {
        var position = start
        while position < count, (1..<64).contains(self[position]) {
            position += 1 + Int(self[position])
        }
        guard position < count, self[position] == 0 || self[position] >= 0xC0 else { return nil }
        return position + (self[position] == 0 ? 1 : 2)
    }

    /// Two bytes in network order; nil beyond the end.
    fileprivate func number(at position: Int) -> UInt16? {
        position + 2 > count ? nil : UInt16(self[position]) << 8 | UInt16(self[position + 1])
    }
}
