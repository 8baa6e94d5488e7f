import DiscoveryCore

/// The messages by which a node asks a peer for its consumers.
enum ConsumerCoding {
    static func append(_ filter: ConsumerFilter, to out: inout [UInt8]) {
        typealias Field = Schema.ConsumerFilter
        switch filter {
        case .app(let app): out.append(Field.app, bytes: app.packed)
        case .machines(let hashes): for hash in hashes { out.append(Field.machines, fixed64: hash) }
        }
    }

    static func append(_ page: ConsumerPage, to out: inout [UInt8]) {
        for row in page.rows { out.append(Schema.Consumers.rows) { append(row, to: &$0) } }
        out.append(Schema.Consumers.isTruncated, flag: page.isTruncated)
        out.append(Schema.Consumers.watchedSince, fixed64: page.watchedSince)
    }

    private static func append(_ row: ConsumerPage.Row, to out: inout [UInt8]) {
        typealias Field = Schema.Consumer
        let (app, client) = (row.consumer.app, row.consumer.client)
        out.append(Field.env, bytes: app.packed[app.env.range])
        out.append(Field.appid, bytes: app.packed[app.appid.range])
        out.append(Field.address, string: client.address)
        out.append(Field.principal, string: client.principal)
        out.append(Field.protocolName, string: client.protocolName)
        out.append(Field.host, string: row.consumer.host)
        out.append(Field.lastRead, fixed64: row.lastRead)
        out.append(Field.weightUse, varint: UInt64(row.weightUse.rawValue))
        if !row.zone.isEmpty { out.append(Field.zone, string: row.zone) }
    }

    static func filter(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> ConsumerFilter
    {
        var (message, app, hashes) = (message, AppKey?.none, [UInt64]())
        while let (field, value) = try message.next(Schema.ConsumerFilter.self, bytes) {
            switch field {
            case .app:
                try RecordReader.checkKey(value.range(), fields: 2, bytes)
                app = AppKey(packed: bytes.copy(try value.range()))
            case .machines: hashes.append(try value.fixed64(UInt64.self))
            }
        }
        return app.map { .app($0) } ?? .machines(hashes)
    }

    static func page(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> ConsumerPage
    {
        var (message, page) = (message, ConsumerPage(watchedSince: .epoch))
        while let (field, value) = try message.next(Schema.Consumers.self, bytes) {
            switch field {
            case .rows where page.rows.count == ConsumerPage.rowsMax:
                throw Rejection("a node has sent too many consumers")
            case .rows: page.rows.append(try row(value.reader(), bytes))
            case .isTruncated: page.isTruncated = try value.flag()
            case .watchedSince: page.watchedSince = try value.wallTime()
            }
        }
        return page
    }

    private static func row(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> ConsumerPage.Row
    {
        var (message, client, host, lastRead) = (message, ClientIdentity(), "", WallTime.epoch)
        var (env, appid): ([UInt8], [UInt8]) = ([], [])
        var (weightUse, zone) = (WeightUse?.none, "")
        while let (field, value) = try message.next(Schema.Consumer.self, bytes) {
            switch field {
            case .env: env = bytes.copy(try value.range())
            case .appid: appid = bytes.copy(try value.range())
            case .address: client.address = try RecordReader.string(value.range(), bytes)
            case .principal: client.principal = try RecordReader.string(value.range(), bytes)
            case .protocolName: client.protocolName = try RecordReader.string(value.range(), bytes)
            case .host: host = try RecordReader.string(value.range(), bytes)
            case .weightUse: weightUse = WeightUse(rawValue: try value.varint(UInt8.self))
            case .zone: zone = try RecordReader.string(value.range(), bytes)
            case .lastRead: lastRead = try value.wallTime()
            }
        }
        guard let app = AppKey(env: env, appid: appid) else {
            throw Rejection("the app of a consumer has too long a name")
        }
        return ConsumerPage.Row(
            Consumer(of: app, client: client, host: host), lastRead: lastRead,
            weightUse: weightUse ?? .unknown, zone: zone)
    }
}
