package import DiscoveryCore

/// A record as the bytes of a file: a checksum of 8 bytes, then the record. Format 2 encodes it as
/// the replication protocol does.
package enum StoredRecord {
    package static func bytes(of record: Record) -> [UInt8] {
        let checksumCount = MemoryLayout<UInt64>.size
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256)
        bytes.append(fixed64: 0)
        RecordWriter.append(record, to: &bytes)
        let checksum = ByteHash.common.wide(bytes.span.extracting(checksumCount...))
        for index in 0..<checksumCount {
            bytes[index] = UInt8(truncatingIfNeeded: checksum >> (56 - 8 * index))
        }
        return bytes
    }

    /// Throws if the bytes are not a whole record of the format, or if the record breaks the
    /// limits of this node, which may have been others before.
    package static func record(
        _ bytes: [UInt8], in format: StoreFormat, _ limits: WireLimits
    ) throws(Rejection) -> Record {
        var reader = BinaryReader()
        let checksum = try reader.number(UInt64.self, bytes.span)
        let content = bytes.span.extracting(reader.position...)
        guard checksum == ByteHash.common.wide(content) else {
            throw Rejection("the record is damaged")
        }
        return switch format {
        case .v1: try Format1Reader.record(content, limits).whole()
        case .v2: try RecordReader.record(ProtobufReader(content.indices), content, limits).whole()
        }
    }
}

/// An event as the bytes of a file.
package enum StoredEvent {
    package static func bytes(of event: Event) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256)
        RecordWriter.append(event, to: &bytes)
        return bytes
    }

    /// Nil if a later release has added this kind of event.
    package static func event(
        _ bytes: [UInt8], in format: StoreFormat
    ) throws(Rejection) -> Event? {
        switch format {
        case .v1: try Format1Reader.event(bytes.span)
        case .v2: try RecordReader.event(ProtobufReader(bytes.indices), bytes.span)
        }
    }
}

extension RecordReader.Outcome {
    /// The record, for readers that must not skip a record unnoticed.
    func whole() throws(Rejection) -> Record {
        switch self {
        case .record(let record) where record.key.isHealth:
            throw Rejection("the record is of a kind that is never stored")
        case .record(let record): return record
        case .overLimits: throw Rejection("the instance breaks a rule or a limit of this node")
        case .unknownKind: throw Rejection("the record is of a kind that a later release has added")
        }
    }
}
