import CDiscoveryZlib
import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryWire

/// The bytes that the body of a message between nodes has on the wire.
enum MessageSize {
    static func of(_ call: NodeCall) -> Int {
        guard case .exchange(let exchange) = call.request else { return 0 }
        var body: [UInt8] = []
        ExchangeWriter.append(exchange, to: &body)
        return size(of: body, compressedFrom: call.isCompressed ? 1_024 : .max)
    }

    static func of(_ answer: PeerAnswer, to call: NodeCall) -> Int {
        guard case .exchanged(let reply) = answer.outcome else { return 0 }
        var body: [UInt8] = []
        ExchangeWriter.append(reply, to: &body)
        return size(of: body, compressedFrom: call.isCompressed ? 1_024 : .max)
    }

    private static func size(of body: [UInt8], compressedFrom bytesMin: Int) -> Int {
        guard body.count >= bytesMin else { return body.count }
        var count = compressBound(UInt(body.count))
        var packed = [UInt8](repeating: 0, count: Int(count))
        let status = unsafe compress2(&packed, &count, body, UInt(body.count), 1)
        precondition(status == Z_OK, "out of memory")
        return Int(count)
    }
}
