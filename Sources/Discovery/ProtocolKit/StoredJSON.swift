package import DiscoveryCore
package import DiscoveryWire

/// A protocol keeps what only it knows of an instance as JSON in the metadata, where every node
/// replicates and stores it. Any client can write there, so what cannot be read counts as absent.
extension InstanceContent {
    package func decoded<Value: JSONCodable>(_ type: Value.Type, for key: String) -> Value? {
        guard let bytes = value(for: key) else { return nil }
        do throws(Rejection) {
            return try Value(json: JSONTree.read(bytes.span, key))
        } catch {
            return nil
        }
    }
}

extension InstanceContent.Entry {
    /// A registration that changes nothing must give the stored bytes again, at a node of any
    /// release. So a record names its members in sorted order, and the escapes never change.
    package init(_ key: String, json value: some JSONCodable) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256)
        value.tree.append(to: &bytes, quote: Self.quote)
        self.init(key: Array(key.utf8), value: bytes)
    }

    /// Escapes only what JSON requires.
    private static func quote(_ text: String, to out: inout [UInt8]) {
        let bytes = text.utf8.span
        out.append(addingCapacity: 2 + bytes.count * JSONBound.escaped) { out in
            out.write("\"")
            for index in bytes.indices {
                switch bytes[index] {
                case 0x08: out.write("\\b")
                case 0x0C: out.write("\\f")
                case 0..<0x20, UInt8(ascii: "\""), UInt8(ascii: "\\"):
                    out.writeEscaped(bytes.extracting(index...index))
                default: out.append(bytes[index])
                }
            }
            out.write("\"")
        }
    }
}
