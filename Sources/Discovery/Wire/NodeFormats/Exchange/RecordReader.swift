import DiscoveryCore

/// Reads what `RecordWriter` has written, as strictly as `RequestReader` checks a request.
enum RecordReader {
    enum Outcome {
        case record(Record)
        /// The content breaks a limit of this node. The writer may have had other limits.
        case overLimits(InstanceKey)
        /// A later release has added this kind of record.
        case unknownKind
    }

    static func record(
        _ message: ProtobufReader, _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> Outcome {
        var message = message
        var (packed, origin) = (0..<0, 0..<0)
        var (version, age) = (RecordVersion.zero, TimeSpan.zero)
        var (kind, last): (Record.Kind?, Record.Last?) = (nil, nil)
        var (isOverLimits, isLasting, isAgeEstimated) = (false, false, false)
        var (sharedAge, isDrain): (TimeSpan?, Bool) = (nil, false)
        while let (field, value) = try message.next(Schema.Record.self, bytes) {
            switch field {
            case .key: packed = try value.range()
            case .version: version = try value.version()
            case .age: age = try value.duration()
            case .origin: origin = try value.range()
            case .instance:
                let state = try state(value.reader(), bytes, limits, sharedAge: &sharedAge)
                (kind, isOverLimits) = (state.map { .instance($0) }, state == nil)
            case .isAgeEstimated: isAgeEstimated = try value.varint(UInt64.self) != 0
            case .cancelled: (kind, isLasting) = (.cancelled, try lasts(value.reader(), bytes))
            case .evicted:
                (kind, last) = (.evicted, try Self.lastRecord(value.reader(), bytes, limits))
            case .drain: (kind, isDrain) = (.rule(try drain(value.reader(), bytes)), true)
            case .trafficRule: (kind, isDrain) = (.rule(try value.message(bytes)), false)
            case .crash: kind = .crash(try crash(value.reader(), bytes))
            }
        }
        guard let kind else {
            return isOverLimits ? .overLimits(try key(packed, bytes)) : .unknownKind
        }
        var record = Record(
            key: try key(packed, bytes), version: version, kind: kind,
            origin: try text(origin, bytes), age: sharedAge ?? age)
        record.isAgeEstimated = isAgeEstimated
        record.isLasting = isLasting && kind == .cancelled
        if kind == .evicted { record.last = last }
        if case .crash(var report) = kind {
            (report.health.observer, report.age) = (record.origin, record.age)
            (record.key, record.kind) = (record.key.health, .crash(report))
        }
        if case .rule = kind {
            record.key = isDrain ? record.key.drain : record.key.trafficRule
            if OperatorRule.Subject(record.key) == nil { return .unknownKind }
        }
        return .record(record)
    }

    /// Nil if a later release has added this kind of event.
    static func event(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Event? {
        var message = message
        var kind: Event.Kind?
        var (packed, origin, author, detail) = (0..<0, 0..<0, ClientIdentity(), 0..<0)
        var (version, time, age) = (RecordVersion.zero, WallTime.epoch, TimeSpan.zero)
        while let (field, value) = try message.next(Schema.Event.self, bytes) {
            switch field {
            case .kind:
                kind = UInt8(exactly: try value.varint(UInt64.self)).flatMap(Event.Kind.init)
            case .key: packed = try value.range()
            case .version: version = try value.version()
            case .time: time = try value.wallTime()
            case .age: age = try value.duration()
            case .origin: origin = try value.range()
            case .author: author.address = try string(value.range(), bytes)
            case .principal: author.principal = try string(value.range(), bytes)
            case .protocolName: author.protocolName = try string(value.range(), bytes)
            case .text: detail = try value.range()
            }
        }
        guard let kind else { return nil }
        return Event(
            kind: kind, key: try key(packed, bytes), version: version, time: time,
            origin: try text(origin, bytes), author: author, age: age,
            text: try text(detail, bytes))
    }

    /// Nil if the content breaks a limit. `sharedAge`: set if checks have their own heartbeats.
    private static func state(
        _ message: ProtobufReader, _ bytes: Span<UInt8>, _ limits: WireLimits,
        sharedAge: inout TimeSpan?
    ) throws(Rejection) -> Record.State? {
        var message = message
        var (number, packed, source) = (0 as UInt8, 0..<0, 0..<0)
        var (health, headers): (Health?, [CheckHeader]) = (nil, [])
        var (registered, upSince, healthAge) = (WallTime.epoch, WallTime.epoch, TimeSpan.zero)
        var (report, amendment): (TimeoutReport?, Amendment?) = (nil, nil)
        var (actions, ages, port): (ActionVersions?, [TimeSpan], OpenPort?) = (nil, [], nil)
        var (servingSince, crash): (WallTime?, CrashReport?) = (nil, nil)
        while let (field, value) = try message.next(Schema.Instance.self, bytes) {
            switch field {
            case .status: number = try value.varint(UInt8.self)
            case .registered: registered = try value.wallTime()
            case .upSince: upSince = try value.wallTime()
            case .servingSince: servingSince = try value.wallTime()
            case .content: packed = try value.range()
            case .source: source = try value.range()
            case .health: health = try Self.health(value.reader(), bytes)
            case .healthAge: healthAge = try value.duration()
            case .timeoutReport: report = try Self.timeoutReport(value.reader(), bytes)
            case .openPort: port = try openPort(value.reader(), bytes)
            case .crash: crash = try Self.crash(value.reader(), bytes)
            case .amendment: amendment = try Self.amendment(value.reader(), bytes)
            case .actions: actions = try actionVersions(value.reader(), bytes)
            case .heartbeats: (sharedAge, ages) = try heartbeats(value.reader(), bytes)
            case .checkHeaders:
                headers.append(try header(value.reader(), bytes))
                if headers.byteCount > CheckHeader.bytesMax { return nil }
            }
        }
        guard let status = InstanceStatus(rawValue: number), !packed.isEmpty,
            let content = HeldContent.read(bytes.copy(packed), limits)
        else { return nil }
        var state = Record.State(
            content: content, status: status, registered: registered, upSince: upSince)
        if sourceSizes.contains(source.count) { state.source = bytes.copy(source) }
        (state.health, state.checkHeaders, state.servingSince) = (health, headers, servingSince)
        (state.healthAge, state.timeoutReport, state.openPort) = (healthAge, report, port)
        (state.amendment, state.actionVersions, state.heartbeatAges) = (amendment, actions, ages)
        state.crash = crash
        return state
    }

    /// An IPv6 address, and perhaps that of a node.
    private static let sourceSizes = 16...16 + KeyField.bytesMax

    private static func openPort(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> OpenPort? {
        var (message, address, source) = (message, 0 as UInt8, 0..<0)
        while let (field, value) = try message.next(Schema.OpenPort.self, bytes) {
            switch field {
            case .address: address = try value.varint(UInt8.self)
            case .source: source = try value.range()
            }
        }
        guard sourceSizes.contains(source.count) else { return nil }
        return OpenPort(address: address, source: bytes.copy(source))
    }

    private static func actionVersions(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ActionVersions {
        var (message, versions) = (message, ActionVersions())
        while let (field, value) = try message.next(Schema.OperatorActions.self, bytes) {
            switch field {
            case .maintenance: versions.maintenance = try value.version()
            case .override: versions.override = try value.version()
            case .isClientWaiting: versions.isClientWaiting = try value.flag()
            }
        }
        return versions
    }

    private static func heartbeats(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> (all: TimeSpan?, checks: [TimeSpan]) {
        var (message, all, checks) = (message, TimeSpan.zero, [TimeSpan]())
        while let (field, value) = try message.next(Schema.Heartbeats.self, bytes) {
            switch field {
            case .all: all = try value.duration()
            case .checks where checks.count < Declarations.checksMax:
                checks.append(try value.duration())
            case .checks: break
            }
        }
        return (checks.isEmpty ? nil : all, checks)
    }

    private static func amendment(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Amendment {
        var (message, amendment) = (message, Amendment(registerVersion: .zero))
        var room = Amendment.keyBytesMax
        while let (field, value) = try message.next(Schema.Amendment.self, bytes) {
            switch field {
            case .registerVersion: amendment.registerVersion = try value.version()
            case .hasStatus: amendment.hasStatus = try value.flag()
            case .keys:
                let key = try value.range()
                room -= key.count
                if room >= 0, !key.isEmpty { amendment.keys.append(bytes.copy(key)) }
            }
        }
        return amendment
    }

    private static func lastRecord(
        _ message: ProtobufReader, _ bytes: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> Record.Last? {
        var (message, last, unused) = (message, Record.Last?.none, TimeSpan?.none)
        while let (_, value) = try message.next(Schema.Evicted.self, bytes) {
            last = try state(value.reader(), bytes, limits, sharedAge: &unused).map {
                .instance($0)
            }
        }
        return last
    }

    private static func timeoutReport(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> TimeoutReport? {
        var (message, health, check, age) = (message, Health?.none, 0, TimeSpan.zero)
        var isOfMass = false
        while let (field, value) = try message.next(Schema.Timeout.self, bytes) {
            switch field {
            case .health: health = try Self.health(value.reader(), bytes)
            case .check: check = try value.varint(Int.self)
            case .age: age = try value.duration()
            case .isOfMassTimeout: isOfMass = try value.flag()
            }
        }
        var report = health.map { TimeoutReport(health: $0, check: check, age: age) }
        report?.isOfMassTimeout = isOfMass
        return report
    }

    private static func header(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> CheckHeader {
        var (message, check, name, text) = (message, 0, "", "")
        while let (field, value) = try message.next(Schema.CheckHeader.self, bytes) {
            switch field {
            case .check: check = try value.varint(Int.self)
            case .name: name = String(decoding: bytes.copy(try value.range()), as: UTF8.self)
            case .value: text = String(decoding: bytes.copy(try value.range()), as: UTF8.self)
            }
        }
        guard let header = CheckHeader(check: check, name: name, value: text) else {
            throw Rejection("a header of a check is malformed")
        }
        return header
    }

    /// Nil if a later release has added this state.
    private static func health(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Health? {
        var message = message
        var (number, since): (UInt64, RecordVersion) = (0, .zero)
        var (reason, observer, results) = (0..<0, 0..<0, [CheckResult]())
        while let (field, value) = try message.next(Schema.Health.self, bytes) {
            switch field {
            case .state: number = try value.varint(UInt64.self)
            case .since: since = try value.version()
            case .reason: reason = try value.range()
            case .observer: observer = try value.range()
            case .results where results.count < Declarations.checksMax:
                results.append(try result(value.reader(), bytes))
            case .results: break
            }
        }
        guard let state = UInt8(exactly: number).flatMap(Health.State.init) else { return nil }
        var health = Health(
            state, reason: Reason(text: try text(reason, bytes)),
            observer: try text(observer, bytes), since: since)
        health.setResults(results)
        return health
    }

    /// A state that a later release has added counts as critical.
    private static func result(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> CheckResult {
        var (message, number, reason) = (message, 0 as UInt64, 0..<0)
        while let (field, value) = try message.next(Schema.Result.self, bytes) {
            switch field {
            case .state: number = try value.varint(UInt64.self)
            case .reason: reason = try value.range()
            }
        }
        let state = UInt8(exactly: number).flatMap(Health.State.init) ?? .critical
        return CheckResult(state, Reason(text: try text(reason, bytes)))
    }

    private static func lasts(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Bool {
        var (message, isLasting) = (message, false)
        while let (field, value) = try message.next(Schema.Cancelled.self, bytes) {
            switch field {
            case .isLasting: isLasting = try value.varint(UInt64.self) != 0
            }
        }
        return isLasting
    }

    private static func drain(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> OperatorRule {
        var message = message
        var (length, remembered) = (TimeSpan.zero, TimeSpan.zero)
        var (reason, author) = (0..<0, 0..<0)
        while let (field, value) = try message.next(Schema.Drain.self, bytes) {
            switch field {
            case .length: length = try value.duration()
            case .remembered: remembered = try value.duration()
            case .reason: reason = try value.range()
            case .author: author = try value.range()
            }
        }
        return OperatorRule.drain(
            length: min(length, OperatorRule.drainLengthMax),
            lifetime: min(remembered, OperatorRule.drainLengthMax),
            reason: try text(reason, bytes), author: try text(author, bytes))
    }

    private static func crash(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> CrashReport {
        var (message, reason, observer) = (message, 0..<0, 0..<0)
        var (version, registered, age) = (RecordVersion.zero, WallTime.epoch, TimeSpan.zero)
        while let (field, value) = try message.next(Schema.Crash.self, bytes) {
            switch field {
            case .reason: reason = try value.range()
            case .version: version = try value.version()
            case .registered: registered = try value.wallTime()
            case .observer: observer = try value.range()
            case .age: age = try value.duration()
            }
        }
        let health = Health(
            reason.isEmpty ? .passing : .critical, reason: Reason(text: try text(reason, bytes)),
            observer: try text(observer, bytes), since: version)
        return CrashReport(health: health, registered: registered, age: age)
    }

    static func key(_ range: Range<Int>, _ bytes: Span<UInt8>) throws(Rejection) -> InstanceKey {
        try checkKey(range, fields: 4, bytes)
        return InstanceKey(packed: bytes.copy(range))
    }

    /// Throws unless the range is exactly one packed key with that many sound fields.
    static func checkKey(
        _ range: Range<Int>, fields: Int, _ bytes: Span<UInt8>
    ) throws(Rejection) {
        let packed = bytes.extracting(range)
        var reader = BinaryReader()
        _ = try reader.key(fields, packed)
        try reader.end(packed)
    }

    /// A short text, which may be empty.
    static func text(_ range: Range<Int>, _ bytes: Span<UInt8>) throws(Rejection) -> [UInt8] {
        if range.isEmpty { return [] }
        guard range.count <= KeyField.bytesMax, KeyField.isSound(bytes.extracting(range))
        else { throw Rejection("a text in a record is too long, not UTF-8 or not printable") }
        return bytes.copy(range)
    }

    static func string(_ range: Range<Int>, _ bytes: Span<UInt8>) throws(Rejection) -> String {
        String(decoding: try text(range, bytes), as: UTF8.self)
    }
}

extension Span<UInt8> {
    func copy(_ range: Range<Int>) -> [UInt8] { extracting(range).copied }
}
