package import DiscoveryCore

/// A record as the bytes of a file: a checksum, then the record as nodes send it to each other.
package enum StoredRecord {
    package static func bytes(of record: Record) -> [UInt8] {
        var content: [UInt8] = [ExchangeVersion.v1.rawValue]
        Version1Writer.append(record, &content)
        var bytes: [UInt8] = []
        bytes.append(bigEndian: ByteHash.common.wide(content.span))
        return bytes + content
    }

    /// Throws if the bytes are not what `bytes(of:)` has written, or if the record breaks the
    /// limits of this node, which may have been others before.
    package static func record(
        _ bytes: [UInt8], _ limits: WireLimits
    ) throws(Rejection) -> Record {
        var reader = Version1Reader(limits)
        return try reader.storedRecord(bytes.span)
    }
}

/// An event as the bytes of a file.
package enum StoredEvent {
    package static func bytes(of event: Event) -> [UInt8] {
        var bytes: [UInt8] = []
        Version1Writer.append(event, &bytes)
        return bytes
    }

    package static func event(_ bytes: [UInt8]) throws(Rejection) -> Event {
        var reader = Version1Reader(WireLimits())
        return try reader.storedEvent(bytes.span)
    }
}
