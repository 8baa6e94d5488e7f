import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryWire

/// Which release of this project a process is, as far as other nodes can tell. All releases run
/// today's Core; they differ in the bytes that they write and accept.
enum Release: CaseIterable {
    /// Release 1.0: speaks version 1, refuses any other, and neither lists versions nor reads them.
    case earlier
    case present
    /// Writes version 2 with fields and kinds that no node knows.
    case later

    var highestVersion: ExchangeVersion { self == .earlier ? .v1 : .v2 }

    /// What a node of this release reads of a request from `sender`.
    func read(
        _ exchange: Exchange, in version: ExchangeVersion, from sender: Release
    ) throws(Rejection) -> Exchange {
        if version != .v1, self == .earlier { throw Rejection("only version 1 is understood") }
        var bytes: [UInt8] = []
        ExchangeWriter.append(exchange, in: version, to: &bytes)
        if sender == .later, version == .v2 { bytes = LaterRelease.grow(request: bytes) }
        return try ExchangeReader.exchange(bytes.span)
    }

    /// What any node reads of a response from this release.
    func respond(
        _ reply: ExchangeReply, in version: ExchangeVersion
    ) throws(Rejection) -> ExchangeReply {
        var bytes: [UInt8] = []
        ExchangeWriter.append(reply, in: version, to: &bytes)
        if self == .later, version == .v2 { bytes = LaterRelease.grow(response: bytes) }
        return try ExchangeReader.reply(bytes.span)
    }
}
