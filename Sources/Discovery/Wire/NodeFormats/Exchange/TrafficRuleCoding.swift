import DiscoveryCore

/// A traffic rule in a record of the replication protocol and of store format 2.
///
/// The record's key says what the rule is about. Capitals stand for names, and `*` is literal:
///
/// | rule | key |
/// |---|---|
/// | the schedule for the consumers in one zone | `ENV APPID rule ZONE` |
/// | a spill-over | `ENV APPID spill_over *`, `ENV * env_spill_over *` |
/// | the end of an app's older schedules and spill-over | `ENV APPID schedule *` |
/// | a split | `ENV APPID split *` |
/// | a warm-up | `ENV APPID warm_up *`, `ENV * env_warm_up *` |
/// | an evacuation | `ZONE * zone *`, `HOST * machine ZONE` |
enum TrafficRuleCoding {
    private enum Field: UInt8, ProtobufField {
        case length = 1
        case shares = 2
        /// For a machine, 100 means all zones, and 0 only the zone of the record's key.
        case percent = 3
        case since = 4
        case reason = 5
        case author = 6
        case split = 7
        case window = 8
    }

    private enum SplitField: UInt8, ProtobufField {
        case key = 1
        case shares = 2
    }

    /// A zone with its weight, or the value of a split with its percentage.
    private enum ShareField: UInt8, ProtobufField {
        case name = 1
        case number = 2
    }

    static func append(_ rule: OperatorRule, to out: inout [UInt8]) {
        out.append(Field.length, varint: rule.length)
        for share in rule.shares {
            out.append(Field.shares) { append(share.zone, share.weight, to: &$0) }
        }
        out.append(Field.percent, varint: UInt64(rule.percent))
        out.append(Field.since, fixed64: rule.since)
        out.append(Field.reason, text: rule.reason)
        out.append(Field.author, text: rule.author)
        if let split = rule.split { out.append(Field.split) { append(split, to: &$0) } }
        if rule.window != .zero { out.append(Field.window, varint: rule.window) }
    }

    private static func append(_ split: Split, to out: inout [UInt8]) {
        out.append(SplitField.key, text: split.key.text)
        for share in split.shares {
            out.append(SplitField.shares) { append(share.value, share.percent, to: &$0) }
        }
    }

    private static func append(_ name: [UInt8], _ number: Int64, to out: inout [UInt8]) {
        out.append(ShareField.name, text: name)
        out.append(ShareField.number, varint: UInt64(number))
    }

    static func rule(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> OperatorRule
    {
        var (message, rule) = (message, OperatorRule(length: .zero))
        while let (field, value) = try message.next(Field.self, bytes) {
            switch field {
            case .length: rule.length = try value.duration()
            case .shares: rule.shares.append(try share(value.reader(), bytes))
            case .percent: rule.percent = try value.varint(Int64.self)
            case .since: rule.since = try value.version()
            case .reason: rule.reason = try RecordReader.text(value.range(), bytes)
            case .author: rule.author = try RecordReader.text(value.range(), bytes)
            case .split: rule.split = try split(value.reader(), bytes)
            case .window: rule.window = try value.duration()
            }
            guard rule.shares.count <= OperatorRule.zonesMax, (0...100).contains(rule.percent),
                rule.length >= .zero,
                rule.window == .zero || OperatorRule.windows.contains(rule.window)
            else { throw malformed }
        }
        return rule
    }

    private static func split(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> Split
    {
        var (message, key, shares) = (message, Split.Key?.none, [Split.Share]())
        while let (field, value) = try message.next(SplitField.self, bytes) {
            switch field {
            case .key: key = Split.Key(text: try RecordReader.text(value.range(), bytes))
            case .shares where shares.count == Split.sharesMax: throw malformed
            case .shares:
                let pair = try share(value.reader(), bytes)
                shares.append(Split.Share(value: pair.zone, percent: pair.weight))
            }
        }
        guard let key, let split = Split(by: key, shares) else { throw malformed }
        return split
    }

    private static func share(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> ZoneSchedule.Share
    {
        var (message, zone, weight) = (message, [UInt8](), Int64(0))
        while let (field, value) = try message.next(ShareField.self, bytes) {
            switch field {
            case .name: zone = try RecordReader.text(value.range(), bytes)
            case .number: weight = try value.varint(Int64.self)
            }
        }
        guard !zone.isEmpty, (0...OperatorRule.weightMax).contains(weight) else { throw malformed }
        return ZoneSchedule.Share(zone: zone, weight: weight)
    }

    private static var malformed: Rejection { Rejection("a traffic rule breaks its limits") }
}
