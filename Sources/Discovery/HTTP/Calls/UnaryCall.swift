/// One gRPC call with one message in each direction, on a connection of its own.
final class UnaryCall: HTTP2Delegate {
    /// Nil until the call has ended.
    private(set) var outcome: ProbeOutcome?
    private let session: HTTP2Session
    private let request: UnsentOutput
    private var deframer = GRPCDeframer()
    private var response: [UInt8]?
    private var fields: [HTTP2Field] = []
    /// How many more bytes are read.
    private var room = PortProbe.bodyBytesMax

    private static let foreign = ProbeOutcome.broken(reason: "the response is not gRPC")

    init(_ fields: [HTTP2Field], message: [UInt8]) {
        session = HTTP2Session(.client, headBytesMax: PortProbe.headBytesMax)
        request = GRPCMessage(message).framed
        session.delegate = self
        session.request(fields)
    }

    /// The bytes to send next: at first the whole request, and later acknowledgements.
    func output() -> [UInt8] {
        let bytes = session.output()
        if session.isOver { end(with: Self.foreign) }
        return bytes
    }

    func read(_ bytes: Span<UInt8>) {
        room -= bytes.count
        do {
            _ = try session.read(bytes)
            if room < 0 { end(with: .broken(reason: "the response is too long")) }
        } catch {
            end(with: Self.foreign)
        }
    }

    private func end(with result: ProbeOutcome) { outcome = outcome ?? result }

    func received(fields: [HTTP2Field], on id: Int32) {
        self.fields = fields
        if let status = fields[":status"].flatMap({ Int($0) }), status > 200 {
            end(with: .broken(reason: "the response has the HTTP status \(status)"))
        }
    }

    func received(data: Span<UInt8>, on id: Int32) {
        deframer.append(data)
        do {
            while let message = try deframer.next(bytesMax: PortProbe.bodyBytesMax) {
                response = message
            }
        } catch {
            end(with: Self.foreign)
        }
    }

    func receivedEnd(on id: Int32) {
        guard let status = fields["grpc-status"].flatMap({ Int($0) }) else {
            return end(with: Self.foreign)
        }
        end(with: status == 0 ? response.map { .message($0) } ?? Self.foreign : .callFailed(status))
    }

    func closed(_ id: Int32) { end(with: .broken(reason: "the call ends without a status")) }

    func body(of id: Int32) -> HTTP2Session.Body {
        request.count > 0 ? .bytes(request) : .end(trailers: [])
    }
}
