package import DiscoveryCore

/// Reads what another node has written with `ExchangeWriter`, in any version. The bytes are checked
/// as strictly as `RequestReader` checks a request.
///
/// An instance whose content breaks this node's limits is left out and reported, because the other
/// node may have other limits. Any other error refuses the whole message.
package enum ExchangeReader {
    package static func exchange(
        _ bytes: Span<UInt8>, _ limits: WireLimits = WireLimits()
    ) throws(Rejection) -> Exchange {
        let exchange: Exchange
        switch try version(of: bytes) {
        case .v1: exchange = try Version1Reader.exchange(bytes, limits)
        case .v2:
            var reader = Version2Reader(limits)
            exchange = try reader.exchange(ProtobufReader(1..<bytes.count), bytes)
        }
        // A bucket that is named many times would be searched as many times.
        if case .entries(let entries) = exchange, Set(entries.buckets).count < entries.buckets.count
        {
            throw Rejection("the replication message names a part twice")
        }
        return exchange
    }

    package static func reply(
        _ bytes: Span<UInt8>, _ limits: WireLimits = WireLimits()
    ) throws(Rejection) -> ExchangeReply {
        switch try version(of: bytes) {
        case .v1: return try Version1Reader.reply(bytes, limits)
        case .v2:
            var reader = Version2Reader(limits)
            return try reader.reply(ProtobufReader(1..<bytes.count), bytes)
        }
    }

    static func version(of bytes: Span<UInt8>) throws(Rejection) -> ExchangeVersion {
        guard bytes.count >= 2 else {
            throw Rejection("the replication message ends too early, after \(bytes.count) bytes")
        }
        guard let version = ExchangeVersion(rawValue: bytes[0]) else {
            throw Rejection(
                "this node speaks the replication protocol versions \(VersionsHeader.value), "
                    + "got version \(bytes[0])")
        }
        return version
    }
}
