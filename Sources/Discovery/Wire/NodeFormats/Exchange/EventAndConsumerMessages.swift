import DiscoveryCore

// The messages by which a node asks a peer for its events and its consumers. `Schema` has the rules
// for field numbers.

extension EventQuery: ProtobufMessage {
    static var blank: Self { Self(app: AppKey(packed: [0, 0])) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &app, .app)
        field(2, &hostname, .text)
        field(3, &since, .time)
    }

    func validate() throws(Rejection) {
        if app.appid.isEmpty { throw Rejection("a query for events names no app") }
    }
}

/// The response to an `EventQuery`.
struct EventList: ProtobufMessage {
    var events: [Event] = []

    static var blank: Self { Self() }

    mutating func map(_ field: inout ProtobufFields) { field(1, &events, .list(.event)) }
}

extension EventPosition: ProtobufMessage {
    static var blank: Self { Self(run: 0, number: 0) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &run, .fixed64)
        field(2, &number, .varint)
    }
}

extension PeerEventPage: ProtobufMessage {
    static var blank: Self { Self(end: .blank) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &events, .list(.event, countMax: Self.eventsMax))
        field(2, &end, .message)
        field(3, &hasGap, .flag)
        field(4, &hasMore, .flag)
        field(5, &completeSince, .time.unless(.epoch))
    }

    func validate() throws(Rejection) {
        if events.count > end.number {
            throw Rejection("a page of the history has too many events")
        }
    }
}

extension FieldCoding<Event?> {
    /// Nil if a later release has added this kind of event.
    fileprivate static var event: Self {
        Self(write: { number, event, out in
            if let event { out.append(number) { RecordWriter.append(event, to: &$0) } }
        }) { field, bytes, event throws(Rejection) in
            event = try RecordReader.event(field.reader(), bytes.span)
        }
    }
}

extension ConsumerFilter: ProtobufMessage {
    static var blank: Self { .machines([]) }

    mutating func map(_ field: inout ProtobufFields) {
        // The list is taken out, so that each further hash is appended in place.
        var (app, hashes): (AppKey?, [UInt64]) =
            switch exchange(&self, with: .blank) {
            case .app(let app): (app, [])
            case .machines(let hashes): (nil, hashes)
            }
        field(1, &app, .optional(.app, from: AppKey(packed: [0, 0])))
        field(2, &hashes, .list(.optional(.fixed64, from: 0)))
        self = app.map { .app($0) } ?? .machines(hashes)
    }
}

extension ConsumerPage: ProtobufMessage {
    static var blank: Self { Self(watchedSince: .epoch) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &rows, .messages(countMax: Self.rowsMax))
        field(2, &isTruncated, .flag)
        field(3, &watchedSince, .time)
    }
}

extension ConsumerPage.Row: ProtobufMessage {
    static var blank: Self {
        Self(Consumer(of: AppKey(packed: [0, 0]), client: ClientIdentity()), lastRead: .epoch)
    }

    mutating func map(_ field: inout ProtobufFields) {
        let app = consumer.app
        var (env, appid) = (app.packed.copy(app.env), app.packed.copy(app.appid))
        field(1, &env, .bytes)
        field(2, &appid, .bytes)
        consumer.app = AppKey(env: env, appid: appid) ?? app
        field(3, &consumer.client.address, .string)
        field(4, &consumer.client.principal, .string)
        field(5, &consumer.client.protocolName, .string)
        field(6, &consumer.host, .string)
        field(7, &lastRead, .time)
        field(
            8, &weightUse,
            FieldCoding<UInt8>.varint.converted(\.rawValue, from: 0) {
                WeightUse(rawValue: $0) ?? .unknown
            })
        field(9, &zone, .string)
        field(10, &needsShape, .flag.unless(false))
    }
}
