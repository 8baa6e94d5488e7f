import DiscoveryCore

/// Which message the bytes hold. Questions and answers have different numbers, so neither is taken
/// for the other.
enum ExchangeKind: UInt8, CaseIterable {
    case changes = 0x01
    case compare, entries, events
    case changesReply = 0x81
    case sameReply, sumsReply, entriesReply, laterReply, eventsReply
}

/// The byte that says what a record is. For an instance it is the instance's status.
enum RecordKind {
    static let cancelled: UInt8 = 0
    static let evicted: UInt8 = 3
    static let drained: UInt8 = 4
}

/// Writes protocol version 1. Release 1.0 refuses a message with one byte more, so this layout is
/// frozen: kinds of records and events that it lacks must be left out.
///
/// Behind the version come a kind byte, and the fields of the case in their order. Numbers are
/// big-endian and have a fixed width, as in the packed keys and contents that make up most of the
/// bytes. A message is a few dozen KB, so variable widths would save little, and each value has
/// only one form this way. A list begins with its count (4 bytes), an origin with its length (1
/// byte), a content with its length (4 bytes). Keys are written as they are packed, which tells
/// where they end. The key of a drain is that of its instance behind a zero, with which no other
/// key begins. Bytes after the last field are an error.
enum Version1Writer {
    static func append(_ exchange: Exchange, to out: inout [UInt8]) {
        switch exchange {
        case .changes(let changes):
            begin(.changes, &out)
            append(changes, &out)
        case .compare(let sum, _, _):
            begin(.compare, &out)
            out.append(bigEndian: sum)
        case .entries(let entries):
            begin(.entries, &out)
            append(entries, &out)
        case .events(let query):
            begin(.events, &out)
            out.append(bigEndian: query.since)
            out.append(contentsOf: query.app.packed)
            append(text: query.hostname, &out)
        // Version 1 has no such queries. The response to a ping tells the sender so.
        case .checkRequests, .zoneResults, .eventSync, .consumers:
            append(.changes(Changes(isSameZone: true)), to: &out)
        }
    }

    static func append(_ reply: ExchangeReply, to out: inout [UInt8]) {
        switch reply {
        case .changes(let reply):
            begin(.changesReply, &out)
            append(reply, &out)
        case .same(let isComplete):
            begin(.sameReply, &out)
            out.append(flag: isComplete)
        case .digests(let sums, let isComplete):
            begin(.sumsReply, &out)
            out.append(flag: isComplete)
            append(sums, &out)
        case .entries(let differences):
            begin(.entriesReply, &out)
            out.append(count: differences.bucketCount)
            append(differences.wanted, &out)
            append(differences.records, &out)
        case .later, .groups, .checkResponses, .zoneResults, .eventSync, .consumers:
            begin(.laterReply, &out)
        case .events(let events):
            let events = events.filter(\.kind.isInVersion1)
            begin(.eventsReply, &out)
            out.append(count: events.count)
            for event in events { append(event, &out) }
        }
    }

    private static func begin(_ kind: ExchangeKind, _ out: inout [UInt8]) {
        out.append(kind.rawValue)
    }

    private static func append(_ changes: Changes, _ out: inout [UInt8]) {
        // Room for all renewals at once: most messages hold nothing else.
        out.reserveCapacity(
            out.count + changes.bytes.count + changes.renewals.count * renewalBytes + 16)
        out.append(flag: changes.isSameZone)
        out.append(count: changes.renewals.count)
        for renewal in changes.renewals {
            out.append(contentsOf: changes.bytes[renewal.key.range])
            out.append(bigEndian: renewal.version)
            out.append(bigEndian: ExchangeWriter.milliseconds(renewal.age))
        }
        append(changes.records, &out)
    }

    /// The bytes of a renewal after its key: the version and the heartbeat's age.
    private static let renewalBytes = 12

    private static func append(_ reply: ChangesReply, _ out: inout [UInt8]) {
        append(reply.wanted, &out)
        out.append(count: reply.heard.count)
        for heard in reply.heard {
            out.append(bigEndian: heard.renewal)
            out.append(bigEndian: ExchangeWriter.milliseconds(heard.age))
        }
        append(reply.newer, &out)
        append(reply.refused, &out)
    }

    private static func append(_ entries: Entries, _ out: inout [UInt8]) {
        append(entries.buckets, &out)
        let known = entries.instances.filter { !$0.key.isTrafficRule }
        out.append(count: known.count)
        for entry in known {
            append(entry.key, &out)
            out.append(bigEndian: entry.version)
            out.append(bigEndian: entry.digest)
        }
    }

    private static func append(_ keys: [InstanceKey], _ out: inout [UInt8]) {
        let keys = keys.filter { !$0.isTrafficRule }
        out.append(count: keys.count)
        for key in keys { append(key, &out) }
    }

    private static func append(_ key: InstanceKey, _ out: inout [UInt8]) {
        if key.isDrain { out.append(0) }
        out.append(contentsOf: key.instance.packed)
    }

    private static func append(_ records: [Record], _ out: inout [UInt8]) {
        let records = records.filter { !$0.key.isHealth && !$0.key.isTrafficRule }
        out.append(count: records.count)
        for record in records { append(record, &out) }
    }

    static func append(_ record: Record, _ out: inout [UInt8]) {
        append(record.key, &out)
        out.append(bigEndian: record.version)
        out.append(bigEndian: max(.zero, record.leastAge))
        append(text: record.origin, &out)
        switch record.kind {
        case .cancelled: out.append(RecordKind.cancelled)
        case .evicted: out.append(RecordKind.evicted)
        case .rule(let drain) where record.key.isDrain:
            out.append(RecordKind.drained)
            out.append(bigEndian: drain.length)
            out.append(bigEndian: drain.lifetime)
            append(text: drain.reason, &out)
            append(text: drain.author, &out)
        case .critical, .rule: preconditionFailure("version 1 and format 1 leave these out")
        case .instance(let state):
            out.append(state.status.rawValue)
            out.append(bigEndian: state.registered.nanoseconds)
            out.append(bigEndian: state.upSince.nanoseconds)
            out.append(count: state.content.packed.count)
            out.append(contentsOf: state.content.packed)
        }
    }

    static func append(_ event: Event, _ out: inout [UInt8]) {
        out.append(event.kind.rawValue)
        append(event.key, &out)
        for number in [event.version.rawValue, event.time.nanoseconds, event.age.nanoseconds] {
            out.append(bigEndian: number)
        }
        for text in [event.origin, Array(event.author.address.utf8), event.text] {
            append(text: text, &out)
        }
    }

    private static func append(text: [UInt8], _ out: inout [UInt8]) {
        let short = text.shortText
        out.append(UInt8(short.count))
        out.append(contentsOf: short)
    }

    private static func append<Number: FixedWidthInteger>(
        _ numbers: [Number], _ out: inout [UInt8]
    ) {
        out.append(count: numbers.count)
        for number in numbers { out.append(bigEndian: number) }
    }
}

extension [UInt8] {
    @inline(__always)
    mutating func append<Number: FixedWidthInteger>(bigEndian value: Number) {
        var shift = Number.bitWidth
        while shift > 0 {
            shift -= 8
            append(UInt8(truncatingIfNeeded: value >> Number(shift)))
        }
    }

    /// No list in memory has the four billion items that would not fit.
    fileprivate mutating func append(count: Int) { append(bigEndian: UInt32(clamping: count)) }

    fileprivate mutating func append(flag: Bool) { append(flag ? 1 : 0) }
}
