/// A message of Protocol Buffers, read by field numbers alone. Shares no code with the node.
package struct Proto {
    package let bytes: [UInt8]
    /// The value of a varint.
    package private(set) var number = 0

    package init(_ bytes: [UInt8]) { self.bytes = bytes }

    package var text: String { String(decoding: bytes, as: UTF8.self) }

    /// Follows the first field of each number; empty if there is none.
    package subscript(path: Int...) -> Proto { path.reduce(self) { $0.all($1).first ?? Proto([]) } }

    package func all(_ field: Int) -> [Proto] {
        var (rest, found) = (bytes[...], [Proto]())
        func varint() -> Int {
            let count = rest.prefix { $0 >= 0x80 }.count + 1
            defer { rest.removeFirst(count) }
            return rest.prefix(count).reversed().reduce(0) { $0 << 7 | Int($1 & 0x7F) }
        }
        while !rest.isEmpty {
            let (tag, number) = (varint(), varint())
            var value = Proto(tag & 7 == 2 ? Array(rest.prefix(number)) : [])
            value.number = number
            if tag & 7 == 2 { rest.removeFirst(number) }
            if tag >> 3 == field { found.append(value) }
        }
        return found
    }

    package static func field(_ number: UInt8, _ content: some Collection<UInt8>) -> [UInt8] {
        var (bytes, rest) = ([number << 3 | 2], content.count)
        while rest >= 0x80 {
            bytes.append(UInt8(rest & 0x7F) | 0x80)
            rest >>= 7
        }
        return bytes + [UInt8(rest)] + content
    }
}

/// What xDS clients send.
package enum XDSMessages {
    package static let path =
        "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
    package static let listener = "type.googleapis.com/envoy.config.listener.v3.Listener"
    package static let cluster = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
    package static let endpoints =
        "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"

    package static func node(
        agent: String = "gRPC Python", zone: String = "", metadata: [String: String] = [:]
    ) -> [UInt8] {
        let entries = metadata.flatMap { key, value in
            Proto.field(1, Proto.field(1, key.utf8) + Proto.field(2, Proto.field(3, value.utf8)))
        }
        let fields = [
            Proto.field(1, "caller-1".utf8), Proto.field(3, entries),
            Proto.field(4, Proto.field(2, zone.utf8)), Proto.field(6, agent.utf8),
        ]
        return fields.flatMap(\.self)
    }

    package static func request(
        _ type: String, _ names: [String], node: [UInt8] = [], version: String = "",
        error: String? = nil
    ) -> [UInt8] {
        var fields = [
            Proto.field(1, version.utf8), Proto.field(2, node), Proto.field(4, type.utf8),
        ]
        fields += names.map { Proto.field(3, $0.utf8) }
        if let error { fields.append(Proto.field(6, Proto.field(2, error.utf8))) }
        return fields.flatMap(\.self)
    }
}
