import DiscoveryCore

/// A traffic rule in a record of exchange version 2 and of store format 2.
enum TrafficRuleCoding {
    private enum Field: UInt8, ProtobufField {
        case length = 1
        case shares = 2
        case percent = 3
        case since = 4
        case reason = 5
        case author = 6
    }

    private enum ShareField: UInt8, ProtobufField {
        case zone = 1
        case weight = 2
    }

    static func append(_ rule: OperatorRule, to out: inout [UInt8]) {
        out.append(Field.length, varint: rule.length)
        for share in rule.shares {
            out.append(Field.shares) {
                $0.append(ShareField.zone, text: share.zone)
                $0.append(ShareField.weight, varint: UInt64(share.weight))
            }
        }
        out.append(Field.percent, varint: UInt64(rule.percent))
        out.append(Field.since, fixed64: rule.since)
        out.append(Field.reason, text: rule.reason)
        out.append(Field.author, text: rule.author)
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
            }
            guard rule.shares.count <= OperatorRule.zonesMax, (0...100).contains(rule.percent),
                rule.length >= .zero
            else { throw malformed }
        }
        return rule
    }

    private static func share(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> ZoneSchedule.Share
    {
        var (message, zone, weight) = (message, [UInt8](), Int64(0))
        while let (field, value) = try message.next(ShareField.self, bytes) {
            switch field {
            case .zone: zone = try RecordReader.text(value.range(), bytes)
            case .weight: weight = try value.varint(Int64.self)
            }
        }
        guard !zone.isEmpty, (0...OperatorRule.weightMax).contains(weight) else { throw malformed }
        return ZoneSchedule.Share(zone: zone, weight: weight)
    }

    private static var malformed: Rejection { Rejection("a traffic rule breaks its limits") }
}
