import DiscoveryCore

/// Reads the records and events of store format 1.
///
/// Numbers are big-endian and have a fixed width. A text begins with its length (1 byte), and a
/// content with its length (4 bytes). Keys are packed, which tells where they end. The key of a
/// drain is that of its instance behind a zero, with which no other key begins.
struct Format1Reader {
    /// The byte that says what a record is. For an instance it is the instance's status.
    private enum RecordKind {
        static let cancelled: UInt8 = 0
        static let evicted: UInt8 = 3
        static let drained: UInt8 = 4
    }

    private var place = BinaryReader()

    /// `bytes`: what follows the record's checksum.
    static func record(
        _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> RecordReader.Outcome {
        var reader = Format1Reader()
        let version = try reader.place.number(UInt8.self, bytes)
        guard version == 1 else { throw Rejection("the record has version \(version)") }
        let outcome = try reader.record(bytes, limits)
        try reader.place.end(bytes)
        return outcome
    }

    static func event(_ bytes: Span<UInt8>) throws(Rejection) -> Event {
        var reader = Format1Reader()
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

    private mutating func record(
        _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> RecordReader.Outcome {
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
        case RecordKind.cancelled: break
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
            guard let state = try state(status, bytes, limits) else { return .overLimits(key) }
            record.kind = .instance(state)
        }
        return .record(record)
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
        _ status: InstanceStatus, _ bytes: Span<UInt8>, _ limits: WireLimits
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
}
