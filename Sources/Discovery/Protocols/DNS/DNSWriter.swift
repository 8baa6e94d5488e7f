/// Writes one response into a buffer: whole records, as many as fit.
struct DNSWriter: ~Copyable {
    enum Section: Int {
        /// Where the header counts its records.
        case answer = 6
        case authority = 8
        case additional = 10
    }

    enum Transport {
        case stream
        case datagram
        /// From this machine or a private network, where fragments pass. HAProxy has no other way
        /// to a long list than a large datagram.
        case privateDatagram
    }

    private(set) var bytes: [UInt8]
    /// Whether records that are left out set no TC.
    let isSample: Bool
    private let ttl: UInt32
    /// Without the room for the OPT record.
    private let bytesMax: Int
    /// What the OPT record offers; nil: the client knows no EDNS.
    private let datagramBytes: Int?

    private let takesDNSSEC: Bool

    private static let optBytes = 11
    /// All that UDP over IPv4 can carry.
    private static let privateBytesMax = 65_507
    /// A record without its data.
    static let recordBytes = 12
    /// A pointer has 14 bits.
    static let pointerMax = 0x3FFF

    /// `buffer`: empty.
    init(
        _ buffer: consuming [UInt8], for question: DNSQuestion, over transport: Transport,
        isSample: Bool, _ settings: DNSSettings
    ) {
        bytes = buffer
        bytes += question.bytes
        // A response, with the query's opcode and its bits RD and CD.
        (bytes[2], bytes[3]) = (0x80 | bytes[2] & 0x79, bytes[3] & 0x10)
        (self.isSample, takesDNSSEC) = (isSample, question.takesDNSSEC)
        for index in 4..<DNSQuestion.headerBytes { bytes[index] = 0 }
        bytes[5] = question.hasQuestion ? 1 : 0
        ttl = UInt32(settings.ttl)
        datagramBytes = question.datagramBytes.map { _ in settings.datagramBytesMax }
        let offered = max(512, question.datagramBytes ?? 0)
        let size =
            switch transport {
            case .stream: 65_535
            case .datagram: min(offered, settings.datagramBytesMax)
            case .privateDatagram: min(offered, Self.privateBytesMax)
            }
        bytesMax = size - (datagramBytes == nil ? 0 : Self.optBytes)
    }

    /// Returns false if the record does not fit. `owner`: where its name stands already.
    /// `reserved`: bytes that must be left behind it.
    @discardableResult
    mutating func add(
        _ data: [UInt8], type: UInt16, to section: Section, owner: Int = DNSQuestion.headerBytes,
        leaving reserved: Int = 0
    ) -> Bool {
        guard bytes.count + Self.recordBytes + data.count + reserved <= bytesMax else {
            // The client then asks again over TCP.
            if section == .answer, !isSample { bytes[2] |= 0x02 }
            return false
        }
        append(0xC000 | UInt16(owner))
        append(type)
        append(1)
        append(UInt16(ttl >> 16))
        append(UInt16(ttl & 0xFFFF))
        append(UInt16(data.count))
        bytes += data
        count(section)
        return true
    }

    /// The SOA of the domain whose name stands at `owner`. It tells how long a lack may be cached.
    mutating func addSOA(to section: Section, owner: Int) {
        let domain = (0xC000 | UInt16(owner)).bytes
        let times: [UInt32] = [1, 3_600, 600, 86_400, ttl]
        let names: [UInt8] = Self.server(of: owner) + [10] + "hostmaster".utf8 + domain
        add(names + times.flatMap(\.bytes), type: DNSType.soa, to: section, owner: owner)
    }

    /// The name of the server of the domain whose name stands at `owner`.
    static func server(of owner: Int) -> [UInt8] {
        [2] + "ns".utf8 + (0xC000 | UInt16(owner)).bytes
    }

    consuming func finish(_ code: DNSCode) -> [UInt8] {
        bytes[3] |= code.rawValue & 0x0F
        if code == .noError || code == .noSuchName { bytes[2] |= 0x04 }
        if let datagramBytes {
            bytes.append(0)
            append(DNSType.opt)
            append(UInt16(datagramBytes))
            bytes += [code.rawValue >> 4, 0, takesDNSSEC ? 0x80 : 0, 0, 0, 0]
            count(.additional)
        }
        return bytes
    }

    private mutating func append(_ number: UInt16) {
        bytes.append(UInt8(number >> 8))
        bytes.append(UInt8(number & 0xFF))
    }

    private mutating func count(_ section: Section) {
        bytes[section.rawValue + 1] &+= 1
        if bytes[section.rawValue + 1] == 0 { bytes[section.rawValue] += 1 }
    }
}
