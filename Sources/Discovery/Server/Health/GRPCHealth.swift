internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// gRPC's health protocol, `grpc.health.v1`.
enum GRPCHealth {
    private enum Request: UInt8, ProtobufField { case service = 1 }
    private enum Response: UInt8, ProtobufField { case status = 1 }

    private static let statuses = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]

    static func request(for check: Check) -> ProbeRequest {
        let service = Array(check.path.utf8.dropFirst())
        var message: [UInt8] = []
        message.append(Request.service, bytes: Percent.decoded(service.span))
        return ProbeRequest(
            grpc: "/grpc.health.v1.Health/Check", at: check.hostHeader, usesTLS: check.usesTLS,
            message: message)
    }

    static func result(of message: [UInt8]) -> CheckRun.Result {
        var (reader, status) = (ProtobufReader(message.indices), 0)
        do {
            while let (_, value) = try reader.next(Response.self, message.span) {
                status = try value.varint(Int.self)
            }
        } catch {
            return .failed("fails: the response is no HealthCheckResponse")
        }
        let name = statuses[statuses.indices.contains(status) ? status : 0]
        return name == "SERVING" ? .connected : .failed("answers \(name)")
    }

    /// The server's own text is left out, as a body is.
    static func result(ofStatus status: Int) -> CheckRun.Result {
        switch GRPCStatus.Code(rawValue: status) {
        case .notFound: .failed("does not know the service")
        case .unimplemented: .failed("does not serve grpc.health.v1.Health")
        default: .failed("answers with the gRPC status \(status)")
        }
    }
}
