import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryWire

/// Which release of this project a process is, as far as other nodes can tell. All releases run
/// today's Core; they differ in the bytes that they write.
enum Release: CaseIterable {
    case present
    /// Writes fields and kinds that no node knows.
    case later

    /// What any node reads of a request from this release.
    func send(_ exchange: Exchange) throws(Rejection) -> Exchange {
        var bytes: [UInt8] = []
        ExchangeWriter.append(exchange, to: &bytes)
        if self == .later { bytes = LaterRelease.grow(request: bytes) }
        return try ExchangeReader.exchange(bytes.span)
    }

    /// What any node reads of a response from this release.
    func respond(_ reply: ExchangeReply) throws(Rejection) -> ExchangeReply {
        var bytes: [UInt8] = []
        ExchangeWriter.append(reply, to: &bytes)
        if self == .later { bytes = LaterRelease.grow(response: bytes) }
        return try ExchangeReader.reply(bytes.span)
    }
}
