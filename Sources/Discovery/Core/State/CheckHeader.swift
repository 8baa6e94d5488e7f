/// A header that an HTTP check sends. It may be a secret, so it is no metadata: it travels beside
/// the instance, with the source of its registration, and no reader gets it.
package struct CheckHeader: Equatable, Sendable {
    /// The position in `Declarations.checks`.
    package let check: Int
    package let name: String
    package let value: String

    /// For all headers of an instance together.
    package static let bytesMax = 8 * 1024
    /// These would change how the request is framed.
    package static let reserved = ["connection", "content-length", "transfer-encoding", "upgrade"]
    /// A body may be a secret too. For a check with `hasBody`, it travels percent-encoded as the
    /// last header of this name.
    package static let bodyName = "Discovery-Body"

    package static func value(ofBody body: String) -> String {
        Percent.encoded(body.utf8) { $0 < 0x20 || $0 == 0x7F || $0 == UInt8(ascii: "%") }
    }

    /// Nil if the header could break a request apart.
    package init?(check: Int, name: String, value: String) {
        let isToken = name.utf8.allSatisfy {
            (0x21..<0x7F).contains($0) && !#""(),/:;<=>?@[\]{}"#.utf8.contains($0)
        }
        guard (0..<Declarations.checksMax).contains(check), !name.isEmpty, isToken,
            !Self.reserved.contains(name.lowercased()),
            value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F })
        else { return nil }
        (self.check, self.name, self.value) = (check, name, value)
    }
}

extension [CheckHeader] {
    /// Roughly their memory, which `CheckHeader.bytesMax` limits.
    package var byteCount: Int { reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count + 40 } }
}
