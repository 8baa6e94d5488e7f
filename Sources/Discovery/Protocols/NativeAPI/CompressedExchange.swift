internal import DiscoveryHTTP
package import DiscoveryWire

/// Unpacks a replication message that has come with `Content-Encoding: gzip`.
package enum CompressedExchange {
    /// A loop shares its time by the bytes on the wire, so few bytes must not buy much work. No
    /// node compresses a message by more than 24 times.
    private static let expansionMax = 32

    /// A larger message is refused, and its sender then repeats it without compression.
    package static func unpack(_ body: [UInt8]) throws(Rejection) -> [UInt8] {
        let limit = HTTPLimits().bodyBytesMax
        if let message = CallReply.gunzip(body, bytesMax: min(limit, body.count * expansionMax)) {
            return message
        }
        throw Rejection(
            "the compressed replication message is damaged, or expands to more than \(limit) bytes "
                + "or \(expansionMax) times its size")
    }
}
