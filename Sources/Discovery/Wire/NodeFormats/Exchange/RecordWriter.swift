import DiscoveryCore

/// Writes the fields of records and events, for peers and for store format 2.
enum RecordWriter {
    static func append(_ record: Record, to out: inout [UInt8]) {
        typealias Field = Schema.Record
        out.append(Field.key, bytes: record.key.instance.packed)
        out.append(Field.version, fixed64: record.version)
        out.append(Field.age, duration: record.leastAge)
        out.append(Field.origin, text: record.origin)
        if record.isAgeEstimated { out.append(Field.isAgeEstimated, varint: 1) }
        switch record.kind {
        case .instance(let state):
            out.append(Field.instance) { out in
                append(state, to: &out)
                append(state.heartbeatAges, all: record.age, to: &out)
            }
        case .cancelled:
            out.append(Field.cancelled) {
                if record.isLasting { $0.append(Schema.Cancelled.isLasting, varint: 1) }
            }
        case .evicted:
            out.append(Field.evicted) { out in
                guard let state = record.last?.state else { return }
                out.append(Schema.Evicted.instance) { append(state, to: &$0) }
            }
        case .rule(let drain) where record.key.isDrain:
            out.append(Field.drain) { append(drain, to: &$0) }
        case .rule(let rule): out.append(Field.trafficRule, rule.append)
        case .crash(let report): out.append(Field.crash) { append(report, to: &$0) }
        }
    }

    static func append(_ event: Event, to out: inout [UInt8]) {
        typealias Field = Schema.Event
        out.append(Field.kind, varint: UInt64(event.kind.rawValue))
        out.append(Field.key, bytes: event.key.instance.packed)
        out.append(Field.version, fixed64: event.version)
        out.append(Field.time, fixed64: event.time)
        out.append(Field.age, duration: event.age)
        out.append(Field.origin, text: event.origin)
        out.append(Field.author, text: Array(event.author.address.utf8))
        out.append(Field.text, text: event.text)
        out.append(Field.principal, string: event.author.principal)
        out.append(Field.protocolName, string: event.author.protocolName)
    }

    private static func append(_ state: Record.State, to out: inout [UInt8]) {
        typealias Field = Schema.Instance
        out.append(Field.status, varint: UInt64(state.status.rawValue))
        out.append(Field.registered, fixed64: state.registered.nanoseconds)
        out.append(Field.upSince, fixed64: state.upSince.nanoseconds)
        out.append(Field.content, bytes: state.content.packed)
        if !state.source.isEmpty { out.append(Field.source, bytes: state.source) }
        if let health = state.health { out.append(Field.health) { append(health, to: &$0) } }
        for header in state.checkHeaders {
            out.append(Field.checkHeaders) { out in
                out.append(Schema.CheckHeader.check, varint: UInt64(header.check))
                out.append(Schema.CheckHeader.name, bytes: header.name.utf8)
                out.append(Schema.CheckHeader.value, bytes: header.value.utf8)
            }
        }
        out.append(Field.healthAge, duration: state.healthAge)
        if let report = state.timeoutReport {
            out.append(Field.timeoutReport) { out in
                out.append(Schema.Timeout.health) { append(report.health, to: &$0) }
                out.append(Schema.Timeout.check, varint: UInt64(report.check))
                out.append(Schema.Timeout.age, duration: report.age)
                if report.isOfMassTimeout {
                    out.append(Schema.Timeout.isOfMassTimeout, flag: true)
                }
            }
        }
        if let port = state.openPort {
            out.append(Field.openPort) { out in
                out.append(Schema.OpenPort.address, varint: UInt64(port.address))
                out.append(Schema.OpenPort.source, bytes: port.source)
            }
        }
        if let amendment = state.amendment {
            out.append(Field.amendment) { out in
                out.append(Schema.Amendment.registerVersion, fixed64: amendment.registerVersion)
                out.append(Schema.Amendment.hasStatus, flag: amendment.hasStatus)
                for key in amendment.keys { out.append(Schema.Amendment.keys, bytes: key) }
            }
        }
        if let actions = state.actionVersions {
            out.append(Field.actions) { append(actions, to: &$0) }
        }
        if let start = state.servingSince { out.append(Field.servingSince, fixed64: start) }
        if let report = state.crash { out.append(Field.crash) { append(report, to: &$0) } }
    }

    private static func append(_ report: CrashReport, to out: inout [UInt8]) {
        typealias Field = Schema.Crash
        out.append(Field.reason, text: report.health.reason.text)
        out.append(Field.version, fixed64: report.health.since)
        out.append(Field.registered, fixed64: report.registered)
        out.append(Field.observer, text: report.health.observer)
        out.append(Field.age, duration: report.age)
    }

    private static func append(_ versions: ActionVersions, to out: inout [UInt8]) {
        typealias Field = Schema.OperatorActions
        if versions.maintenance != .zero {
            out.append(Field.maintenance, fixed64: versions.maintenance)
        }
        if versions.override != .zero { out.append(Field.override, fixed64: versions.override) }
        if versions.isClientWaiting { out.append(Field.isClientWaiting, flag: true) }
    }

    private static func append(_ ages: [TimeSpan], all: TimeSpan, to out: inout [UInt8]) {
        if ages.isEmpty { return }
        out.append(Schema.Instance.heartbeats) { out in
            out.append(Schema.Heartbeats.all, duration: all)
            for age in ages { out.append(Schema.Heartbeats.checks, varint: age) }
        }
    }

    private static func append(_ health: Health, to out: inout [UInt8]) {
        typealias Field = Schema.Health
        out.append(Field.state, varint: UInt64(health.state.rawValue))
        out.append(Field.since, fixed64: health.since)
        out.append(Field.reason, text: health.reason.text)
        out.append(Field.observer, text: health.observer)
        for result in health.results {
            out.append(Field.results) { out in
                out.append(Schema.Result.state, varint: UInt64(result.state.rawValue))
                out.append(Schema.Result.reason, text: result.reason.text)
            }
        }
    }

    private static func append(_ drain: OperatorRule, to out: inout [UInt8]) {
        typealias Field = Schema.Drain
        out.append(Field.length, duration: drain.length)
        out.append(Field.remembered, duration: drain.lifetime)
        out.append(Field.reason, text: drain.reason)
        out.append(Field.author, text: drain.author)
    }
}

extension [UInt8] {
    /// Nanoseconds. A negative duration counts as 0, because it would make a lease longer.
    fileprivate mutating func append(_ field: some ProtobufField, duration: TimeSpan) {
        if duration > .zero { append(field, varint: duration) }
    }

    mutating func append(_ field: some ProtobufField, text: [UInt8]) {
        append(field, bytes: text.shortText)
    }

    /// Leaves an empty text out.
    mutating func append(_ field: some ProtobufField, string: String) {
        if !string.isEmpty { append(field, bytes: Event.text(string)) }
    }

    /// The text as far as it fits into 255 bytes, without a part of a character at its end.
    var shortText: ArraySlice<UInt8> {
        var end = Swift.min(count, KeyField.bytesMax)
        while end > 0, end < count, self[end] & 0xC0 == 0x80 { end -= 1 }
        return self[..<end]
    }
}
