import DiscoveryCore

/// Writes and reads the conclusions of a zone, which only exchange version 2 has.
enum ConclusionCoding {
    static func append(_ query: ConclusionQuery, to out: inout [UInt8]) {
        typealias Field = Schema.ConclusionQuery
        out.append(Field.sender, fixed64: query.sender.rawValue)
        if let after = query.after { out.append(Field.after) { append(after, to: &$0) } }
        out.append(Field.bytesMax, varint: UInt64(query.bytesMax))
    }

    static func append(_ page: ConclusionPage, to out: inout [UInt8]) {
        typealias Field = Schema.ConclusionPage
        for one in page.conclusions { out.append(Field.conclusions) { append(one, to: &$0) } }
        out.append(Field.end) { append(page.end, to: &$0) }
        out.append(Field.hasMore, flag: page.hasMore)
        out.append(Field.panel, fixed64: page.panel)
    }

    private static func append(_ conclusion: Conclusion, to out: inout [UInt8]) {
        typealias Field = Schema.Conclusion
        out.append(Field.key, bytes: conclusion.key.packed)
        out.append(Field.signature, fixed64: conclusion.signature)
        out.append(Field.isDown, flag: conclusion.isDown)
        guard let testimony = conclusion.testimony else { return }
        out.append(Field.testimony) { InquiryCoding.append(testimony, to: &$0) }
    }

    private static func append(_ position: ConclusionPosition, to out: inout [UInt8]) {
        out.append(Schema.Position.run, fixed64: position.epoch)
        out.append(Schema.Position.number, varint: UInt64(position.count))
    }

    static func query(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ConclusionQuery {
        var (message, query) = (message, ConclusionQuery(sender: NodeID(0)))
        while let (field, value) = try message.next(Schema.ConclusionQuery.self, bytes) {
            switch field {
            case .sender: query.sender = NodeID(try value.fixed64(UInt64.self))
            case .after: query.after = try position(value.reader(), bytes)
            case .bytesMax: query.bytesMax = Int(try value.varint(UInt32.self))
            }
        }
        return query
    }

    static func page(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ConclusionPage {
        var (message, page) = (message, ConclusionPage())
        while let (field, value) = try message.next(Schema.ConclusionPage.self, bytes) {
            switch field {
            case .conclusions: page.conclusions.append(try conclusion(value.reader(), bytes))
            case .end: page.end = try position(value.reader(), bytes)
            case .hasMore: page.hasMore = try value.flag()
            case .panel: page.panel = try value.fixed64(UInt64.self)
            }
        }
        return page
    }

    private static func conclusion(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Conclusion {
        var (message, key, signature) = (message, 0..<0, 0 as UInt64)
        var (isDown, testimony) = (false, Testimony?.none)
        while let (field, value) = try message.next(Schema.Conclusion.self, bytes) {
            switch field {
            case .key: key = try value.range()
            case .signature: signature = try value.fixed64(UInt64.self)
            case .isDown: isDown = try value.flag()
            case .testimony: testimony = try InquiryCoding.testimony(value.reader(), bytes)
            }
        }
        var one = Conclusion(key: try RecordReader.key(key, bytes))
        (one.signature, one.isDown, one.testimony) = (signature, isDown, testimony)
        return one
    }

    private static func position(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ConclusionPosition {
        var (message, position) = (message, ConclusionPosition())
        while let (field, value) = try message.next(Schema.Position.self, bytes) {
            switch field {
            case .run: position.epoch = try value.fixed64(UInt64.self)
            case .number: position.count = Int(try value.varint(UInt32.self))
            }
        }
        return position
    }
}
