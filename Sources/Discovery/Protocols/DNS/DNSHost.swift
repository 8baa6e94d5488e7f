internal import DiscoveryPlatform

/// What a record leads to: an IP address or a host name.
final class DNSHost: Hashable {
    enum Kind: UInt8 { case ipv4, ipv6, name }

    let kind: Kind
    /// The data of an A, AAAA or CNAME record.
    let data: [UInt8]
    /// In lower case and without a last dot; nil for an address.
    let name: String?

    private static let digits = Array("0123456789abcdef".utf8)
    private static let addressLabel: [UInt8] = [4] + "addr".utf8

    init(address: [UInt8]) {
        (kind, data, name) = (address.count == 4 ? .ipv4 : .ipv6, address, nil)
    }

    private init(name: String, data: [UInt8]) { (kind, self.data, self.name) = (.name, data, name) }

    /// Nil for a name that DNS cannot hold.
    convenience init?(_ text: String) {
        if let address = IPAddress(text) {
            self.init(address: address.bytes)
            return
        }
        let name = text.lowercased()
        guard let data = Self.wire(name: name) else { return nil }
        self.init(name: name.split(separator: ".").joined(separator: "."), data: data)
    }

    static func == (one: DNSHost, other: DNSHost) -> Bool {
        one.kind == other.kind && one.data == other.data
    }

    func hash(into hasher: inout Hasher) { hasher.combine(data) }

    /// Appends the target of an SRV record. An address is spelt as a name in the domain.
    func appendTarget(to bytes: inout [UInt8], in domain: [UInt8]) {
        if kind == .name { return bytes += data }
        let digits = Self.digits
        bytes.append(UInt8(2 * data.count))
        for byte in data {
            bytes.append(digits[Int(byte >> 4)])
            bytes.append(digits[Int(byte & 15)])
        }
        bytes += Self.addressLabel
        bytes += domain
    }

    /// Nil if DNS cannot hold the name.
    static func wire(name: String) -> [UInt8]? {
        let labels = name.utf8.dropLast(name.hasSuffix(".") ? 1 : 0)
            .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard labels.allSatisfy({ (1...63).contains($0.count) }) else { return nil }
        let bytes: [UInt8] = labels.flatMap { [UInt8($0.count)] + Array($0) } + [0]
        return bytes.count <= DNSQuestion.nameBytesMax ? bytes : nil
    }
}

/// Numbers hosts from 0, so that equal records are found without hashing.
struct DNSHostTable {
    private(set) var all: [DNSHost] = []
    private var numbers: [DNSHost: Int32] = [:]

    mutating func number(of host: DNSHost) -> Int32 {
        if let known = numbers[host] { return known }
        numbers[host] = Int32(all.count)
        all.append(host)
        return Int32(all.count - 1)
    }
}

extension IPAddress {
    var bytes: [UInt8] { Array(bits.bytes.suffix(width / 8)) }
}

extension FixedWidthInteger {
    /// In network order.
    var bytes: [UInt8] {
        stride(from: bitWidth - 8, through: 0, by: -8).map { UInt8(truncatingIfNeeded: self >> $0) }
    }
}
