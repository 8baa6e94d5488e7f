import CZlib
import DiscoveryCore
import DiscoveryGoNodes
import DiscoveryWire

/// The bytes that a message between nodes has on the wire.
enum MessageSize {
    private static let headerBytes = 300

    static func of(_ call: NodeCall) -> Int {
        guard case .exchange(let exchange) = call.request else { return headerBytes }
        var body: [UInt8] = []
        ExchangeWriter.append(exchange, in: call.version, to: &body)
        return headerBytes + body.count
    }

    static func of(_ answer: PeerAnswer, to call: NodeCall) -> Int {
        guard case .exchanged(let reply) = answer.outcome else { return headerBytes }
        var body: [UInt8] = []
        ExchangeWriter.append(reply, in: call.version, to: &body)
        return headerBytes + body.count
    }
}
