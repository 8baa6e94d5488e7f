import DiscoveryCore

/// The messages by which a node fetches the events of a peer.
enum EventSyncCoding {
    static func append(_ positions: [EventPosition], to out: inout [UInt8]) {
        for position in positions { out.append(Schema.List.items) { append(position, to: &$0) } }
    }

    static func append(_ page: PeerEventPage, to out: inout [UInt8]) {
        typealias Field = Schema.EventSync
        for event in page.events {
            out.append(Field.events) { RecordWriter.append(event, to: &$0) }
        }
        out.append(Field.end) { append(page.end, to: &$0) }
        out.append(Field.hasGap, flag: page.hasGap)
        out.append(Field.hasMore, flag: page.hasMore)
        if page.completeSince != .epoch {
            out.append(Field.completeSince, fixed64: page.completeSince)
        }
    }

    private static func append(_ position: EventPosition, to out: inout [UInt8]) {
        out.append(Schema.Position.run, fixed64: position.run)
        out.append(Schema.Position.number, varint: UInt64(position.number))
    }

    static func positions(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> [EventPosition]
    {
        var (message, positions) = (message, [EventPosition]())
        while let (_, value) = try message.next(Schema.List.self, bytes) {
            positions.append(try position(value.reader(), bytes))
        }
        return positions
    }

    static func page(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> PeerEventPage
    {
        var (message, page) = (message, PeerEventPage(end: EventPosition(run: 0, number: 0)))
        while let (field, value) = try message.next(Schema.EventSync.self, bytes) {
            switch field {
            case .events:
                guard let event = try RecordReader.event(value.reader(), bytes) else { continue }
                page.events.append(event)
            case .end: page.end = try position(value.reader(), bytes)
            case .hasGap: page.hasGap = try value.flag()
            case .hasMore: page.hasMore = try value.flag()
            case .completeSince: page.completeSince = try value.wallTime()
            }
        }
        guard page.events.count <= min(PeerEventPage.eventsMax, page.end.number) else {
            throw Rejection("a page of the history has too many events")
        }
        return page
    }

    private static func position(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> EventPosition
    {
        var (message, position) = (message, EventPosition(run: 0, number: 0))
        while let (field, value) = try message.next(Schema.Position.self, bytes) {
            switch field {
            case .run: position.run = try value.fixed64(UInt64.self)
            case .number: position.number = try value.varint(Int.self)
            }
        }
        return position
    }
}
