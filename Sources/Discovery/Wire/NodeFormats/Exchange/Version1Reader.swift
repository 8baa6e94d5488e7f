import DiscoveryCore

/// Reads what `Version1Writer` has written.
struct Version1Reader {
    private let limits: WireLimits
    /// Keys of the records that were left out.
    private var unreadable: [InstanceKey] = []
    private var place = BinaryReader()

    init(_ limits: WireLimits) { self.limits = limits }

    static func exchange(
        _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> Exchange {
        var reader = Version1Reader(limits)
        let kind = try reader.kind(bytes)
        let exchange = try reader.exchange(kind, bytes)
        try reader.place.end(bytes)
        return exchange
    }

    static func reply(
        _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> ExchangeReply {
        var reader = Version1Reader(limits)
        let kind = try reader.kind(bytes)
        let reply = try reader.reply(kind, bytes)
        try reader.place.end(bytes)
        return reply
    }

    private mutating func kind(_ bytes: Span<UInt8>) throws(Rejection) -> ExchangeKind {
        // `ExchangeReader` has checked the version.
        _ = try place.skip(1, bytes)
        let byte = try place.number(UInt8.self, bytes)
        guard let kind = ExchangeKind(rawValue: byte) else {
            throw Rejection("there is no replication message of kind \(byte)")
        }
        return kind
    }

    private mutating func exchange(
        _ kind: ExchangeKind, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Exchange {
        switch kind {
        case .changes: return .changes(try changes(bytes))
        case .compare: return .compare(digest: try place.number(UInt64.self, bytes))
        case .entries: return .entries(try entries(bytes))
        case .events:
            let since = WallTime(try place.number(Int64.self, bytes))
            let app = AppKey(packed: bytes.copy(try place.key(2, bytes)))
            return .events(EventQuery(app: app, hostname: try text(bytes), since: since))
        case .changesReply, .sameReply, .sumsReply, .entriesReply, .laterReply, .eventsReply:
            throw Rejection("a replication message of kind \(kind.rawValue) is an answer")
        }
    }

    private mutating func reply(
        _ kind: ExchangeKind, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ExchangeReply {
        switch kind {
        case .changesReply: return .changes(try changesReply(bytes))
        case .sameReply: return .same(isComplete: try place.flag(bytes))
        case .sumsReply:
            let isComplete = try place.flag(bytes)
            return .digests(try numbers(UInt64.self, bytes), isComplete: isComplete)
        case .entriesReply: return .entries(try differences(bytes))
        case .laterReply: return .later
        case .eventsReply:
            let count = try place.count(of: "events", bytesMin: Size.event, bytes)
            var events: [Event] = []
            for _ in 0..<count { events.append(try event(bytes)) }
            return .events(events)
        case .changes, .compare, .entries, .events:
            throw Rejection("a replication message of kind \(kind.rawValue) is not an answer")
        }
    }

    /// A record of store format 1, behind its checksum.
    static func storedRecord(
        _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> RecordReader.Outcome {
        var reader = Version1Reader(limits)
        let version = try reader.place.number(UInt8.self, bytes)
        guard version == 1 else { throw Rejection("the record has version \(version)") }
        let record = try reader.record(bytes)
        try reader.place.end(bytes)
        return record.map { .record($0) } ?? .overLimits(reader.unreadable[0])
    }

    /// An event of store format 1.
    static func storedEvent(_ bytes: Span<UInt8>) throws(Rejection) -> Event {
        var reader = Version1Reader(WireLimits())
        let event = try reader.event(bytes)
        try reader.place.end(bytes)
        return event
    }

    private mutating func event(_ bytes: Span<UInt8>) throws(Rejection) -> Event {
        let number = try place.number(UInt8.self, bytes)
        guard let kind = Event.Kind(rawValue: number) else {
            throw Rejection("there is no event of kind \(number)")
        }
        let key = try instanceKey(bytes)
        let (version, time) = (
            try place.number(Int64.self, bytes), try place.number(Int64.self, bytes)
        )
        var event = Event(
            kind: kind, key: key, version: RecordVersion(version), time: WallTime(time))
        event.age = try place.duration(bytes)
        event.origin = try text(bytes)
        event.author.address = String(decoding: try text(bytes), as: UTF8.self)
        event.text = try text(bytes)
        return event
    }

    // MARK: Questions

    private mutating func changes(_ bytes: Span<UInt8>) throws(Rejection) -> Changes {
        var changes = Changes(isSameZone: try place.flag(bytes))
        try readRenewals(bytes, into: &changes)
        changes.records = try records(bytes)
        changes.unreadable = unreadable
        return changes
    }

    /// Reserves room for all keys at once, but never more than the bytes that are left.
    private mutating func readRenewals(
        _ bytes: Span<UInt8>, into changes: inout Changes
    ) throws(Rejection) {
        let count = try place.count(of: "renewals", bytesMin: Size.renewal, bytes)
        let room = min(bytes.count - place.position, count * Size.renewalUsual)
        changes.bytes.reserveCapacity(room)
        changes.renewals.reserveCapacity(count)
        for _ in 0..<count { try readRenewal(bytes, into: &changes) }
    }

    private mutating func readRenewal(
        _ bytes: Span<UInt8>, into changes: inout Changes
    ) throws(Rejection) {
        let key = try place.key(4, bytes)
        let start = changes.bytes.count
        changes.bytes.append(addingCapacity: key.count) { out in out.write(bytes.extracting(key)) }
        let version = RecordVersion(try place.number(Int64.self, bytes))
        changes.renewals.append(
            Changes.Renewal(
                key: ByteRange(start: start, count: key.count), version: version,
                age: try milliseconds(bytes)))
    }

    private mutating func milliseconds(_ bytes: Span<UInt8>) throws(Rejection) -> TimeSpan {
        Int64(try place.number(UInt32.self, bytes)) * TimeSpan.millisecond
    }

    private mutating func entries(_ bytes: Span<UInt8>) throws(Rejection) -> Entries {
        let parts = try numbers(UInt16.self, bytes)
        let count = try place.count(of: "entries", bytesMin: Size.entry, bytes)
        var instances: [Entries.Entry] = []
        instances.reserveCapacity(count)
        for _ in 0..<count {
            let key = try instanceKey(bytes)
            let version = RecordVersion(try place.number(Int64.self, bytes))
            let digest = try place.number(UInt64.self, bytes)
            instances.append(Entries.Entry(key: key, version: version, digest: digest))
        }
        return Entries(buckets: parts, instances: instances)
    }

    // MARK: Answers

    private mutating func changesReply(_ bytes: Span<UInt8>) throws(Rejection) -> ChangesReply {
        var reply = ChangesReply()
        reply.wanted = try numbers(UInt32.self, bytes)
        let count = try place.count(of: "renewals", bytesMin: Size.heard, bytes)
        reply.heard.reserveCapacity(count)
        for _ in 0..<count {
            let renewal = try place.number(UInt32.self, bytes)
            reply.heard.append(
                ChangesReply.Heard(renewal: renewal, age: try milliseconds(bytes)))
        }
        reply.newer = try records(bytes)
        reply.refused = try instanceKeys(bytes)
        return reply
    }

    private mutating func differences(_ bytes: Span<UInt8>) throws(Rejection) -> Differences {
        var differences = Differences()
        differences.bucketCount = Int(try place.number(UInt32.self, bytes))
        differences.wanted = try instanceKeys(bytes)
        differences.records = try records(bytes)
        differences.skipped = unreadable.count
        return differences
    }

    // MARK: Parts

    private mutating func records(_ bytes: Span<UInt8>) throws(Rejection) -> [Record] {
        let count = try place.count(of: "records", bytesMin: Size.record, bytes)
        var records: [Record] = []
        records.reserveCapacity(count)
        for _ in 0..<count {
            if let record = try record(bytes) { records.append(record) }
        }
        return records
    }

    /// Nil if the record is left out.
    private mutating func record(_ bytes: Span<UInt8>) throws(Rejection) -> Record? {
        let key = try instanceKey(bytes)
        let version = RecordVersion(try place.number(Int64.self, bytes))
        let age = try place.duration(bytes)
        let origin = try text(bytes)
        var record = Record(
            key: key, version: version, kind: .cancelled, origin: origin, age: age)
        let kind = try place.number(UInt8.self, bytes)
        guard (kind == RecordKind.drained) == key.isDrain else {
            throw Rejection("a record of kind \(kind) has a key of another kind")
        }
        switch kind {
        case RecordKind.cancelled: return record
        case RecordKind.evicted: record.kind = .evicted
        case RecordKind.drained:
            record.kind = .rule(
                OperatorRule.drain(
                    length: min(try place.duration(bytes), OperatorRule.drainLengthMax),
                    lifetime: min(try place.duration(bytes), OperatorRule.drainLengthMax),
                    reason: try text(bytes), author: try text(bytes)))
        default:
            guard let status = InstanceStatus(rawValue: kind) else {
                throw Rejection("there is no record of kind \(kind)")
            }
            guard let state = try state(status, bytes) else {
                unreadable.append(key)
                return nil
            }
            record.kind = .instance(state)
        }
        return record
    }

    /// A short text, which may be empty.
    private mutating func text(_ bytes: Span<UInt8>) throws(Rejection) -> [UInt8] {
        let length = Int(try place.number(UInt8.self, bytes))
        let text = bytes.copy(try place.skip(length, bytes))
        guard text.isEmpty || KeyField.isSound(text.span) else {
            throw Rejection("a text in a record is not UTF-8 or not printable")
        }
        return text
    }

    private mutating func state(
        _ status: InstanceStatus, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Record.State? {
        let registered = WallTime(try place.number(Int64.self, bytes))
        let upSince = WallTime(try place.number(Int64.self, bytes))
        let length = Int(try place.number(UInt32.self, bytes))
        let packed = bytes.copy(try place.skip(length, bytes))
        return HeldContent.read(packed, limits).map { content in
            Record.State(content: content, status: status, registered: registered, upSince: upSince)
        }
    }

    private mutating func instanceKey(_ bytes: Span<UInt8>) throws(Rejection) -> InstanceKey {
        let isDrain = place.skipsZero(bytes)
        let key = InstanceKey(packed: bytes.copy(try place.key(4, bytes)))
        return isDrain ? key.drain : key
    }

    private mutating func instanceKeys(_ bytes: Span<UInt8>) throws(Rejection) -> [InstanceKey] {
        let count = try place.count(of: "keys", bytesMin: Size.instanceKey, bytes)
        var keys: [InstanceKey] = []
        keys.reserveCapacity(count)
        for _ in 0..<count { keys.append(try instanceKey(bytes)) }
        return keys
    }

    private mutating func numbers<Number: FixedWidthInteger>(
        _ type: Number.Type, _ bytes: Span<UInt8>
    ) throws(Rejection) -> [Number] {
        let count = try place.count(of: "numbers", bytesMin: Number.bitWidth / 8, bytes)
        var numbers: [Number] = []
        numbers.reserveCapacity(count)
        for _ in 0..<count { numbers.append(try place.number(type, bytes)) }
        return numbers
    }

    /// The fewest bytes that each item may have. A field of a key has a length byte and at least
    /// one more.
    private enum Size {
        static let instanceKey = 8
        static let renewal = instanceKey + 12
        static let heard = 8
        static let entry = instanceKey + 16
        static let event = instanceKey + 28
        /// A tombstone without an origin is the shortest record.
        static let record = instanceKey + 18
        /// How many bytes are reserved for the key of a renewal.
        static let renewalUsual = 64
    }
}
