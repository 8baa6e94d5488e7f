import DiscoveryCore

/// Writes and reads zone results.
enum ZoneResultCoding {
    static func append(_ query: ZoneResultQuery, to out: inout [UInt8]) {
        typealias Field = Schema.ZoneResultQuery
        out.append(Field.sender, fixed64: query.sender.rawValue)
        if let after = query.after { out.append(Field.after) { append(after, to: &$0) } }
        out.append(Field.bytesMax, varint: UInt64(query.bytesMax))
    }

    static func append(_ page: ZoneResultPage, to out: inout [UInt8]) {
        typealias Field = Schema.ZoneResultPage
        for one in page.zoneResults { out.append(Field.zoneResults) { append(one, to: &$0) } }
        out.append(Field.end) { append(page.end, to: &$0) }
        out.append(Field.hasMore, flag: page.hasMore)
        out.append(Field.panel, fixed64: page.panel)
    }

    private static func append(_ zoneResult: ZoneResult, to out: inout [UInt8]) {
        typealias Field = Schema.ZoneResult
        out.append(Field.key, bytes: zoneResult.key.packed)
        out.append(Field.signature, fixed64: zoneResult.signature)
        out.append(Field.isDown, flag: zoneResult.isDown)
        guard let response = zoneResult.response else { return }
        out.append(Field.response) { IndirectCheckCoding.append(response, to: &$0) }
    }

    private static func append(_ position: ZoneResultPosition, to out: inout [UInt8]) {
        out.append(Schema.Position.run, fixed64: position.epoch)
        out.append(Schema.Position.number, varint: UInt64(position.count))
    }

    static func query(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ZoneResultQuery {
        var (message, query) = (message, ZoneResultQuery(sender: NodeID(0)))
        while let (field, value) = try message.next(Schema.ZoneResultQuery.self, bytes) {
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
    ) throws(Rejection) -> ZoneResultPage {
        var (message, page) = (message, ZoneResultPage())
        while let (field, value) = try message.next(Schema.ZoneResultPage.self, bytes) {
            switch field {
            case .zoneResults: page.zoneResults.append(try zoneResult(value.reader(), bytes))
            case .end: page.end = try position(value.reader(), bytes)
            case .hasMore: page.hasMore = try value.flag()
            case .panel: page.panel = try value.fixed64(UInt64.self)
            }
        }
        return page
    }

    private static func zoneResult(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ZoneResult {
        var (message, key, signature) = (message, 0..<0, 0 as UInt64)
        var (isDown, response) = (false, IndirectCheckResponse?.none)
        while let (field, value) = try message.next(Schema.ZoneResult.self, bytes) {
            switch field {
            case .key: key = try value.range()
            case .signature: signature = try value.fixed64(UInt64.self)
            case .isDown: isDown = try value.flag()
            case .response: response = try IndirectCheckCoding.response(value.reader(), bytes)
            }
        }
        var one = ZoneResult(key: try RecordReader.key(key, bytes))
        (one.signature, one.isDown, one.response) = (signature, isDown, response)
        return one
    }

    private static func position(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ZoneResultPosition {
        var (message, position) = (message, ZoneResultPosition())
        while let (field, value) = try message.next(Schema.Position.self, bytes) {
            switch field {
            case .run: position.epoch = try value.fixed64(UInt64.self)
            case .number: position.count = Int(try value.varint(UInt32.self))
            }
        }
        return position
    }
}
