package import DiscoveryCore

/// A snapshot on its way from a node to `discovery backup`, which makes a store's file of it.
package enum SnapshotCoding {
    private enum Field: UInt8, ProtobufField {
        case time = 1
        case missing = 2
        case rows = 3
        case events = 4
        /// Written last, so that a part of a snapshot is not taken for the whole.
        case isWhole = 5
    }

    private enum RowField: UInt8, ProtobufField {
        case heard = 1
        case record = 2
    }

    private static let pieceBytes = 256 * 1024

    /// `spill`: see `ViewWriter`.
    package static func append<Failure: Error>(
        _ snapshot: Snapshot, to out: inout [UInt8], _ spill: ViewWriter.Spill<Failure>
    ) throws(Failure) {
        out.append(Field.time, fixed64: snapshot.time)
        out.append(Field.missing, varint: UInt64(snapshot.missing))
        try snapshot.forEachRow { row throws(Failure) in
            guard let record = row.record else { return }
            out.append(Field.rows) { out in
                if let heard = row.heard { out.append(RowField.heard, fixed64: heard) }
                out.append(RowField.record) { RecordWriter.append(record, to: &$0) }
            }
            if out.count >= pieceBytes { try spill(&out) }
        }
        for event in snapshot.events {
            out.append(Field.events) { RecordWriter.append(event, to: &$0) }
        }
        out.append(Field.isWhole, flag: true)
    }

    /// Throws for a record of an unknown kind: a backup must not lack a record unnoticed.
    package static func read(_ bytes: Span<UInt8>) throws(Rejection) -> Transaction {
        var (message, stored, isWhole) = (
            ProtobufReader(bytes.indices), Transaction(time: .epoch), false
        )
        while let (field, value) = try message.next(Field.self, bytes) {
            switch field {
            case .time: stored.time = try value.wallTime()
            case .missing: stored.missing = try value.varint(Int.self)
            case .rows: stored.rows.append(try row(value.reader(), bytes))
            case .events:
                guard let event = try RecordReader.event(value.reader(), bytes) else { continue }
                stored.events.append(event)
            case .isWhole: isWhole = try value.flag()
            }
        }
        guard isWhole else { throw Rejection("the snapshot ends too early") }
        return stored
    }

    private static func row(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Transaction.Row {
        var (message, heard, content) = (message, WallTime?.none, ProtobufReader(0..<0))
        while let (field, value) = try message.next(RowField.self, bytes) {
            switch field {
            case .heard: heard = try value.wallTime()
            case .record: content = try value.reader()
            }
        }
        let record = try RecordReader.record(content, bytes, .widest).whole()
        return Transaction.Row(key: record.key, record: record, heard: heard)
    }
}
