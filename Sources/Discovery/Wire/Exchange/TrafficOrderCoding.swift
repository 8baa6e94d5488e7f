import DiscoveryCore

/// A traffic order in a record of exchange version 2 and of store format 2.
enum TrafficOrderCoding {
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

    static func append(_ order: TrafficOrder, to out: inout [UInt8]) {
        out.append(Field.length, varint: UInt64(order.length))
        for share in order.shares {
            out.append(Field.shares) {
                $0.append(ShareField.zone, text: share.zone)
                $0.append(ShareField.weight, varint: UInt64(share.weight))
            }
        }
        out.append(Field.percent, varint: UInt64(order.percent))
        out.append(Field.since, fixed64: order.since)
        out.append(Field.reason, text: order.reason)
        out.append(Field.author, text: order.author)
    }

    static func order(_ message: ProtobufReader, _ bytes: Span<UInt8>) throws(Rejection)
        -> TrafficOrder
    {
        var (message, order) = (message, TrafficOrder(length: 0))
        while let (field, value) = try message.next(Field.self, bytes) {
            switch field {
            case .length: order.length = try value.varint(Int64.self)
            case .shares: order.shares.append(try share(value.reader(), bytes))
            case .percent: order.percent = try value.varint(Int64.self)
            case .since: order.since = try value.fixed64(Int64.self)
            case .reason: order.reason = try RecordReader.text(value.range(), bytes)
            case .author: order.author = try RecordReader.text(value.range(), bytes)
            }
            guard order.shares.count <= TrafficOrder.zonesMax, (0...100).contains(order.percent),
                order.length >= 0
            else { throw malformed }
        }
        return order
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
        guard !zone.isEmpty, (0...TrafficOrder.weightMax).contains(weight) else { throw malformed }
        return ZoneSchedule.Share(zone: zone, weight: weight)
    }

    private static var malformed: Rejection { Rejection("a traffic order breaks its limits") }
}
