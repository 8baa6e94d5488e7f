internal import CDiscoveryOpenSSL
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import FoundationEssentials

/// The secret by which a client shows who it is.
package enum Token {
    private static let byteCount = 32

    /// Returns a new token: 256 random bits, in letters and digits that fit into a header and into
    /// an address.
    package static func make() -> String {
        hexadecimal((0..<byteCount).map { _ in UInt8.random(in: 0...255) })
    }

    fileprivate static func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Takes equally long for all tokens of the right length, so that nobody can guess the token
    /// byte by byte. Only its length shows.
    static func isSame(_ token: [UInt8], _ given: Span<UInt8>) -> Bool {
        if given.count != token.count { return false }
        var difference: UInt8 = 0
        for index in token.indices { difference |= token[index] ^ given[index] }
        return difference == 0
    }

    /// The header in which a request shows its token: `Discovery-Token`, or else `Authorization`.
    static func credential(of request: borrowing Request) -> [UInt8]? {
        copy(PeerGuard.header, of: request) ?? copy("Authorization", of: request)
    }

    /// Whether `credential(of:)` would return these bytes. Copies nothing.
    static func isShown(_ credential: [UInt8], by request: borrowing Request) -> Bool {
        func matches(_ value: Span<UInt8>?) -> Bool? {
            if let value { isSame(credential, value) } else { nil }
        }
        if let isMatch = request.withHeader(PeerGuard.header, matches) { return isMatch }
        return request.withHeader("Authorization", matches) ?? false
    }

    /// The token of a request.
    static func sent(with request: borrowing Request) -> [UInt8]? {
        copy(PeerGuard.header, of: request)
            ?? copy("Authorization", of: request).flatMap(read(authorization:))
    }

    private static func copy(_ name: StaticString, of request: borrowing Request) -> [UInt8]? {
        request.withHeader(name) { value in if let value { value.copied } else { nil } }
    }

    /// Reads the header `Authorization`: `Bearer TOKEN`, or `Basic` with the token as password. Go
    /// clients send the latter if a node is configured as `x:TOKEN@host:port`.
    static func read(authorization: [UInt8]) -> [UInt8]? {
        guard let space = authorization.firstIndex(of: UInt8(ascii: " ")) else { return nil }
        let rest = authorization[(space + 1)...]
        switch String(decoding: authorization[..<space], as: UTF8.self).lowercased() {
        case "bearer": return Array(rest)
        case "basic":
            // Clients may leave the padding out.
            let padding = repeatElement(UInt8(ascii: "="), count: -rest.count & 3)
            guard let pair = Data(base64Encoded: Data(rest + padding)),
                let colon = pair.firstIndex(of: UInt8(ascii: ":"))
            else { return nil }
            return Array(pair[(colon + 1)...])
        default: return nil
        }
    }
}

/// The SHA-256 of a token. It may lie in a file that others can read: nobody finds the token from
/// it.
package struct TokenDigest: Hashable, Sendable, CustomStringConvertible {
    private var bytes = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))

    package init(of token: [UInt8]) { _ = unsafe SHA256(token, token.count, &bytes) }

    /// Reads `sha256:` and 64 hexadecimal digits.
    init?(_ text: String) {
        let digits = Array(text.lowercased().dropFirst(Self.prefix.count))
        guard text.lowercased().hasPrefix(Self.prefix), digits.count == 2 * bytes.count,
            digits.allSatisfy({ $0.isASCII && $0.isHexDigit })
        else { return nil }
        for index in bytes.indices {
            bytes[index] = UInt8(String(digits[2 * index...2 * index + 1]), radix: 16) ?? 0
        }
    }

    package var description: String { Self.prefix + Token.hexadecimal(bytes) }

    /// The first digits, by which people tell the tokens of one principal apart.
    var id: String { Token.hexadecimal(Array(bytes.prefix(4))) }

    private static let prefix = "sha256:"
}
