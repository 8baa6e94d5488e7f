package import DiscoveryCore

/// Writes the messages between nodes of this project: a byte with the version, then the message.
package enum ExchangeWriter {
    package static func append(
        _ exchange: Exchange, in version: ExchangeVersion, to out: inout [UInt8]
    ) {
        out.append(version.rawValue)
        switch version {
        case .v1: Version1Writer.append(exchange, to: &out)
        case .v2: Version2Writer.append(exchange, to: &out)
        }
    }

    package static func append(
        _ reply: ExchangeReply, in version: ExchangeVersion, to out: inout [UInt8]
    ) {
        out.append(version.rawValue)
        switch version {
        case .v1: Version1Writer.append(reply, to: &out)
        case .v2: Version2Writer.append(reply, to: &out)
        }
    }

    /// Rounds up, so that a lease never ends later on the receiving node. The most that fits is 49
    /// days, and any lease is over by then.
    static func milliseconds(_ age: TimeSpan) -> UInt32 {
        let whole = max(0, age.nanoseconds)
        let (count, rest) = whole.quotientAndRemainder(dividingBy: TimeSpan.millisecond.nanoseconds)
        return UInt32(clamping: rest > 0 ? count + 1 : count)
    }
}
