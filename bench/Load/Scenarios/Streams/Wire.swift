/// Bytes of HTTP/2 and xDS, as a gRPC client sends them.
enum Wire {
    static let preface =
        Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + frame(4, [0, 4] + word(1 << 30))
        + frame(8, word(1 << 30))

    static func word(_ number: Int) -> [UInt8] {
        [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
    }

    static func frame(_ kind: UInt8, flags: UInt8 = 0, on id: Int = 0, _ payload: [UInt8])
        -> [UInt8]
    {
        word(payload.count)[1...] + [kind, flags] + word(id) + payload
    }

    static func open(_ id: Int, flags: UInt8 = 4) -> [UInt8] {
        let path =
            "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
        let fields = [
            (":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "node"),
            ("content-type", "application/grpc"),
        ]
        return frame(1, flags: flags, on: id, fields.flatMap { [0] + text($0) + text($1) })
    }

    /// A subscription, and with the same bytes an acknowledgement.
    /// `version`: that of the lists which the client has.
    static func request(_ apps: [String], on id: Int, version: Int = 0) -> [UInt8] {
        let type = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
        let node: [UInt8] = [0x12, 15, 0x0A] + text("caller") + [0x32] + text("gRPC ")
        let known = version == 0 ? [] : [0x0A] + text("\(version)")
        let message = known + node + apps.flatMap { [0x1A] + text($0) } + [0x22] + text(type)
        return frame(0, on: id, [0] + word(message.count) + message)
    }

    /// Removes the whole frames from `bytes`, and visits the payload of those with data.
    static func takeData(from bytes: inout [UInt8], _ visit: (ArraySlice<UInt8>) throws -> Void)
        throws
    {
        var at = 0
        while at + 9 <= bytes.count,
            case let end = at + 9 + number(bytes[at..<at + 3]), end <= bytes.count
        {
            if [3, 7].contains(bytes[at + 3]) { throw BenchError("a stream was refused") }
            if bytes[at + 3] == 0 { try visit(bytes[at + 9..<end]) }
            at = end
        }
        bytes = at < bytes.count ? Array(bytes[at...]) : []
    }

    static func number(_ bytes: ArraySlice<UInt8>) -> Int { bytes.reduce(0) { $0 << 8 | Int($1) } }

    private static func text(_ text: String) -> [UInt8] { [UInt8(text.utf8.count)] + text.utf8 }
}
