package import DiscoveryCore

/// Reads what `ExchangeWriter` has written, in this release or a later one. The bytes are checked
/// as strictly as `RequestReader` checks a request. Fields and kinds of records, keys and events
/// that this release does not know are skipped.
///
/// An instance whose content breaks this node's limits is left out and reported, because the other
/// node may have other limits. Any other error refuses the whole message.
package struct ExchangeReader {
    private let limits: WireLimits
    /// Keys of the records that break the limits of this node.
    private var overLimits: [InstanceKey] = []

    package static func exchange(
        _ bytes: Span<UInt8>, _ limits: WireLimits = WireLimits()
    ) throws(Rejection) -> Exchange {
        var reader = ExchangeReader(limits: limits)
        return try reader.exchange(message(bytes), bytes)
    }

    package static func reply(
        _ bytes: Span<UInt8>, _ limits: WireLimits = WireLimits()
    ) throws(Rejection) -> ExchangeReply {
        var reader = ExchangeReader(limits: limits)
        return try reader.reply(message(bytes), bytes)
    }

    private static func message(_ bytes: Span<UInt8>) throws(Rejection) -> ProtobufReader {
        guard bytes.count >= 2 else {
            throw Rejection("the replication message ends too early, after \(bytes.count) bytes")
        }
        guard bytes[0] == Schema.version else {
            throw Rejection(
                "this node speaks version \(Schema.version) of the replication protocol, "
                    + "got version \(bytes[0])")
        }
        return ProtobufReader(1..<bytes.count)
    }

    /// An unknown request counts as one without changes, which only asks whether the node is
    /// there. The response lacks the field that the sender waits for, and so tells it.
    private mutating func exchange(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Exchange {
        var message = message
        var exchange = Exchange.changes(Changes(isSameZone: true))
        while let (field, value) = try message.next(Schema.Request.self, bytes) {
            exchange =
                switch field {
                case .changes: .changes(try changes(value.reader(), bytes))
                case .compare: try compare(value.reader(), bytes)
                case .entries: .entries(try entries(value.reader(), bytes))
                case .events: .events(try value.message(bytes))
                case .eventSync: .eventSync(try value.message(bytes))
                case .consumers: .consumers(try value.message(bytes))
                case .zoneResults: .zoneResults(try value.message(bytes))
                case .checkRequests: .checkRequests(try value.message(bytes))
                }
        }
        return exchange
    }

    /// An unknown response counts as "not now".
    private mutating func reply(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ExchangeReply {
        var message = message
        var reply = ExchangeReply.later
        while let (field, value) = try message.next(Schema.Response.self, bytes) {
            switch field {
            case .changes: reply = .changes(try changesReply(value.reader(), bytes))
            case .same: reply = .same(isComplete: try digests(value.reader(), bytes).isComplete)
            case .digests:
                let (groups, isComplete) = try digests(value.reader(), bytes)
                reply = .digests(groups.digests, isComplete: isComplete)
            case .groups:
                let (groups, isComplete) = try digests(value.reader(), bytes)
                reply = .groups(groups, isComplete: isComplete)
            case .differences: reply = .entries(try differences(value.reader(), bytes))
            case .later: reply = .later
            case .checkResponses: reply = .checkResponses(try value.message(bytes))
            case .zoneResults: reply = .zoneResults(try value.message(bytes))
            case .eventSync: reply = .eventSync(try value.message(bytes))
            case .consumers: reply = .consumers(try value.message(bytes))
            case .events: reply = .events(try (value.message(bytes) as EventList).events)
            }
        }
        return reply
    }

    // MARK: Requests

    private mutating func changes(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Changes {
        var (message, changes) = (message, Changes(isSameZone: false))
        changes.endsCrashReports = false
        while let (field, value) = try message.next(Schema.Changes.self, bytes) {
            switch field {
            case .isSameZone: changes.isSameZone = try value.flag()
            case .renewals: try readRenewal(value.reader(), bytes, into: &changes)
            case .records: try readRecord(value.reader(), bytes, into: &changes.records)
            case .digestRenewals: try readDigests(value.reader(), bytes, into: &changes)
            case .endsCrashReports: changes.endsCrashReports = try value.flag()
            case .asksForPast: changes.asksForPast = try value.flag()
            }
        }
        changes.unreadable = overLimits
        return changes
    }

    /// The keys of all renewals share one array, so a renewal allocates nothing of its own.
    private func readRenewal(
        _ message: ProtobufReader, _ bytes: Span<UInt8>, into changes: inout Changes
    ) throws(Rejection) {
        var (message, key) = (message, 0..<0)
        var (version, age) = (RecordVersion.zero, TimeSpan.zero)
        while let (field, value) = try message.next(Schema.Renewal.self, bytes) {
            switch field {
            case .key: key = try value.range()
            case .version: version = try value.version()
            case .age: age = try milliseconds(value)
            }
        }
        try RecordReader.checkKey(key, fields: 4, bytes)
        let place = ByteRange(start: changes.bytes.count, count: key.count)
        changes.bytes.append(addingCapacity: key.count) { out in out.write(bytes.extracting(key)) }
        changes.renewals.append(Changes.Renewal(key: place, version: version, age: age))
    }

    private func readDigests(
        _ list: ProtobufReader, _ bytes: Span<UInt8>, into changes: inout Changes
    ) throws(Rejection) {
        var list = list
        var renewal = Changes.Renewal(
            key: ByteRange(start: 0, count: 0), version: .zero, age: .zero)
        while !list.isAtEnd {
            renewal.digest = try list.fixed64(bytes)
            renewal.age = UInt32(clamping: try list.varint(bytes)) * TimeSpan.millisecond
            changes.renewals.append(renewal)
        }
    }

    private func compare(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Exchange {
        var (message, digest, ruleDigest) = (message, 0 as UInt64, UInt64?.none)
        var (shaping, groups): (UInt64?, DigestGroups?)
        while let (field, value) = try message.next(Schema.Compare.self, bytes) {
            switch field {
            case .digest: digest = try value.fixed64(UInt64.self)
            case .ruleDigest: ruleDigest = try value.fixed64(UInt64.self)
            case .shaping: shaping = try value.fixed64(UInt64.self)
            case .groups: groups = try digests(value.reader(), bytes).groups
            }
        }
        return .compare(
            digest: digest, rules: [ruleDigest, shaping].prefix { $0 != nil }.compactMap(\.self),
            groups: groups)
    }

    private func entries(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Entries {
        var (message, entries) = (message, Entries())
        while let (field, value) = try message.next(Schema.Entries.self, bytes) {
            switch field {
            case .buckets: entries.buckets += try value.packedVarints(UInt16.self, bytes)
            case .entries:
                if let entry = try entry(value.reader(), bytes) { entries.instances.append(entry) }
            case .tombstonesAfter: entries.tombstonesAfter = try value.version()
            }
        }
        // A bucket that is named many times would be searched as many times.
        guard Set(entries.buckets).count == entries.buckets.count else {
            throw Rejection("the replication message names a part twice")
        }
        return entries
    }

    // MARK: Responses

    private mutating func changesReply(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ChangesReply {
        var (message, reply) = (message, ChangesReply())
        reply.past = try past(message, bytes) ?? RemovalHistory()
        while let (field, value) = try message.next(Schema.ChangesResponse.self, bytes) {
            switch field {
            case .wanted: reply.wanted += try value.packedVarints(UInt32.self, bytes)
            case .heard: reply.heard.append(try heard(value.reader(), bytes))
            case .newer: try readRecord(value.reader(), bytes, into: &reply.newer)
            case .refused:
                if let entry = try entry(value.reader(), bytes) { reply.refused.append(entry.key) }
            case .unreachableZones: reply.unreachableZones.append(try name(value, bytes))
            case .missed: reply.missed.append(try name(value, bytes))
            case .unsteady: reply.unsteady.append(try name(value, bytes))
            case .isStuttering: reply.isStuttering = try value.flag()
            case .backlogZones: reply.backlogZones.append(try name(value, bytes))
            }
        }
        return reply
    }

    private func past(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> RemovalHistory?
    {
        var (message, past, isGiven) = (message, RemovalHistory(hasHistory: true), false)
        while let (field, value) = try message.next(Schema.RemovalHistory.self, bytes) {
            switch field {
            case .forgottenUntil: (past.forgottenUntil, isGiven) = (try value.version(), true)
            case .lacksHistory: past.hasHistory = try !value.flag()
            case .hasLostStore: past.hasLostStore = try value.flag()
            }
        }
        return isGiven ? past : nil
    }

    private func heard(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ChangesReply.Heard {
        var (message, heard) = (message, ChangesReply.Heard(renewal: .zero, age: .zero))
        while let (field, value) = try message.next(Schema.Heard.self, bytes) {
            switch field {
            case .renewal: heard.renewal = try value.varint(UInt32.self)
            case .age: heard.age = try milliseconds(value)
            }
        }
        return heard
    }

    private func digests(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> (groups: DigestGroups, isComplete: Bool) {
        var (message, groups, isComplete) = (message, DigestGroups(digests: []), false)
        while let (field, value) = try message.next(Schema.Digests.self, bytes) {
            switch field {
            case .isComplete: isComplete = try value.flag()
            case .buckets:
                var list = try value.reader()
                while !list.isAtEnd { groups.digests.append(try list.fixed64(bytes)) }
            case .selection: groups.selection = try value.fixed64(UInt64.self)
            }
        }
        return (groups, isComplete)
    }

    private mutating func differences(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Differences {
        var (message, differences) = (message, Differences())
        differences.past = try past(message, bytes)
        while let (field, value) = try message.next(Schema.Differences.self, bytes) {
            switch field {
            case .bucketCount: differences.bucketCount = Int(try value.varint(UInt32.self))
            case .wanted:
                guard let entry = try entry(value.reader(), bytes) else { continue }
                differences.wanted.append(entry.key)
            case .records: try readRecord(value.reader(), bytes, into: &differences.records)
            }
        }
        differences.skipped = overLimits.count
        return differences
    }

    // MARK: Shared messages

    private mutating func readRecord(
        _ message: ProtobufReader, _ bytes: Span<UInt8>, into records: inout [Record]
    ) throws(Rejection) {
        switch try RecordReader.record(message, bytes, limits) {
        case .record(let record): records.append(record)
        case .overLimits(let key): overLimits.append(key)
        case .unknownKind: break
        }
    }

    /// Nil if a later release has added this kind of key.
    private func entry(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Entries.Entry? {
        var (message, packed, kind) = (message, 0..<0, KeyKind?.some(.instance))
        var (version, digest): (RecordVersion, UInt64) = (.zero, 0)
        while let (field, value) = try message.next(Schema.Entry.self, bytes) {
            switch field {
            case .key: packed = try value.range()
            case .kind: kind = KeyKind(rawValue: try value.varint(UInt64.self))
            case .version: version = try value.version()
            case .digest: digest = try value.fixed64(UInt64.self)
            }
        }
        guard let kind else { return nil }
        let key = kind.key(beside: try RecordReader.key(packed, bytes))
        return Entries.Entry(key: key, version: version, digest: digest)
    }

    private func name(_ value: ProtobufValue, _ bytes: Span<UInt8>) throws(Rejection) -> String {
        String(decoding: bytes.copy(try value.range()), as: UTF8.self)
    }

    private func milliseconds(_ value: ProtobufValue) throws(Rejection) -> TimeSpan {
        Int64(try value.varint(UInt32.self)) * TimeSpan.millisecond
    }
}
