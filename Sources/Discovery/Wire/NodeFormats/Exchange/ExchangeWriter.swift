package import DiscoveryCore

/// Writes the messages between nodes of this project: a byte with the version, then one message of
/// Protocol Buffers, with the fields of `Schema`.
package enum ExchangeWriter {
    package static func append(_ exchange: Exchange, to out: inout [UInt8]) {
        typealias Field = Schema.Request
        out.append(Schema.version)
        switch exchange {
        case .changes(let changes): out.append(Field.changes) { append(changes, to: &$0) }
        case .compare(let digest, let rules, let groups):
            out.append(Field.compare) { out in
                out.append(Schema.Compare.digest, fixed64: digest)
                for (field, rules) in zip([Schema.Compare.ruleDigest, .shaping], rules) {
                    out.append(field, fixed64: rules)
                }
                if let groups { out.append(Schema.Compare.groups) { append(groups, to: &$0) } }
            }
        case .entries(let entries): out.append(Field.entries) { append(entries, to: &$0) }
        case .checkRequests(let requests): out.append(Field.checkRequests, requests.append(to:))
        case .zoneResults(let query): out.append(Field.zoneResults, query.append)
        case .eventSync(let positions): out.append(Field.eventSync, positions.append(to:))
        case .consumers(let filter): out.append(Field.consumers, filter.append)
        case .events(let query): out.append(Field.events, query.append)
        }
    }

    package static func append(_ reply: ExchangeReply, to out: inout [UInt8]) {
        typealias Field = Schema.Response
        out.append(Schema.version)
        switch reply {
        case .changes(let reply): out.append(Field.changes) { append(reply, to: &$0) }
        case .same(let isComplete):
            out.append(Field.same) { $0.append(Schema.Digests.isComplete, flag: isComplete) }
        case .digests(let digests, let isComplete):
            out.append(Field.digests) { out in
                out.append(Schema.Digests.isComplete, flag: isComplete)
                append(DigestGroups(digests: digests), to: &out)
            }
        case .groups(let groups, let isComplete):
            out.append(Field.groups) { out in
                out.append(Schema.Digests.isComplete, flag: isComplete)
                append(groups, to: &out)
            }
        case .entries(let differences):
            out.append(Field.differences) { out in
                out.append(Schema.Differences.bucketCount, varint: UInt64(differences.bucketCount))
                append(Schema.Differences.wanted, differences.wanted, to: &out)
                append(Schema.Differences.records, differences.records, to: &out)
                if let past = differences.past { append(past, to: &out) }
            }
        case .later: out.append(Field.later) { _ in }
        case .checkResponses(let responses): out.append(Field.checkResponses, responses.append(to:))
        case .zoneResults(let page): out.append(Field.zoneResults, page.append)
        case .eventSync(let page): out.append(Field.eventSync, page.append)
        case .consumers(let page): out.append(Field.consumers, page.append)
        case .events(let events): out.append(Field.events, EventList(events: events).append)
        }
    }

    private static func append(_ groups: DigestGroups, to out: inout [UInt8]) {
        out.append(Schema.Digests.buckets) { for one in groups.digests { $0.append(fixed64: one) } }
        if groups.selection != 0 { out.append(Schema.Digests.selection, fixed64: groups.selection) }
    }

    /// The most bytes of a renewal besides its key.
    private static let renewalBytesMax = 21

    private static func append(_ changes: Changes, to out: inout [UInt8]) {
        // Room for all renewals at once: most messages hold nothing else.
        out.reserveCapacity(
            out.count + changes.bytes.count + (changes.renewals.count + 1) * renewalBytesMax)
        out.append(Schema.Changes.isSameZone, flag: changes.isSameZone)
        out.append(Schema.Changes.endsCrashReports, flag: changes.endsCrashReports)
        var rest = changes.renewals[...]
        while let renewal = rest.first {
            guard renewal.digest == nil else {
                out.append(Schema.Changes.digestRenewals) { out in
                    while let digest = rest.first?.digest {
                        out.append(fixed64: digest)
                        out.append(varint: milliseconds(rest.removeFirst().age))
                    }
                }
                continue
            }
            rest.removeFirst()
            out.append(Schema.Changes.renewals) { out in
                out.append(Schema.Renewal.key, bytes: changes.bytes[renewal.key.range])
                out.append(Schema.Renewal.version, fixed64: renewal.version)
                out.append(Schema.Renewal.age, varint: milliseconds(renewal.age))
            }
        }
        append(Schema.Changes.records, changes.records, to: &out)
        if changes.asksForPast { out.append(Schema.Changes.asksForPast, flag: true) }
    }

    private static func append(_ entries: Entries, to out: inout [UInt8]) {
        out.append(Schema.Entries.buckets) { out in
            for bucket in entries.buckets { out.append(varint: UInt64(bucket)) }
        }
        for entry in entries.instances {
            out.append(Schema.Entries.entries) { out in
                append(entry.key, to: &out)
                out.append(Schema.Entry.version, fixed64: entry.version)
                out.append(Schema.Entry.digest, fixed64: entry.digest)
            }
        }
        if let version = entries.tombstonesAfter {
            out.append(Schema.Entries.tombstonesAfter, fixed64: version)
        }
    }

    private static func append(_ past: RemovalHistory, to out: inout [UInt8]) {
        out.append(Schema.RemovalHistory.forgottenUntil, fixed64: past.forgottenUntil)
        if !past.hasHistory { out.append(Schema.RemovalHistory.lacksHistory, flag: true) }
        if past.hasLostStore { out.append(Schema.RemovalHistory.hasLostStore, flag: true) }
    }

    private static func append(_ reply: ChangesReply, to out: inout [UInt8]) {
        typealias Field = Schema.ChangesResponse
        if !reply.wanted.isEmpty {
            out.append(Field.wanted) {
                for index in reply.wanted { $0.append(varint: UInt64(index)) }
            }
        }
        for heard in reply.heard {
            out.append(Field.heard) { out in
                out.append(Schema.Heard.renewal, varint: UInt64(heard.renewal))
                out.append(Schema.Heard.age, varint: milliseconds(heard.age))
            }
        }
        append(Field.newer, reply.newer, to: &out)
        append(Field.refused, reply.refused, to: &out)
        for address in reply.missed { out.append(Field.missed, bytes: address.utf8) }
        for zone in reply.unreachableZones { out.append(Field.unreachableZones, bytes: zone.utf8) }
        for address in reply.unsteady { out.append(Field.unsteady, bytes: address.utf8) }
        if reply.isStuttering { out.append(Field.isStuttering, flag: true) }
        for zone in reply.backlogZones { out.append(Field.backlogZones, bytes: zone.utf8) }
        append(reply.past, to: &out)
    }

    private static func append(
        _ field: some ProtobufField, _ records: [Record], to out: inout [UInt8]
    ) {
        for record in records { out.append(field) { RecordWriter.append(record, to: &$0) } }
    }

    /// A key is an entry without version and digest.
    private static func append(
        _ field: some ProtobufField, _ keys: [InstanceKey], to out: inout [UInt8]
    ) {
        for key in keys { out.append(field) { append(key, to: &$0) } }
    }

    private static func append(_ key: InstanceKey, to out: inout [UInt8]) {
        out.append(Schema.Entry.key, bytes: key.instance.packed)
        let kind = KeyKind(of: key)
        if kind != .instance { out.append(Schema.Entry.kind, varint: kind.rawValue) }
    }

    /// Rounds up, so that a lease never ends later on the receiving node. The most that fits is 49
    /// days, and any lease is over by then.
    private static func milliseconds(_ age: TimeSpan) -> UInt64 {
        let whole = max(0, age.nanoseconds)
        let (count, rest) = whole.quotientAndRemainder(dividingBy: TimeSpan.millisecond.nanoseconds)
        return UInt64(UInt32(clamping: rest > 0 ? count + 1 : count))
    }
}
