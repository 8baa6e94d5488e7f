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
extension OperatorRule: ProtobufMessage {
    static var blank: Self { Self(length: .zero) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &length, .duration)
        field(2, &shares, .messages(countMax: Self.zonesMax))
        // For a machine, 100 means all zones, and 0 only the zone of the record's key.
        field(3, &percent, .varint)
        field(
            4, &since,
            FieldCoding<Int64>.fixed64.converted(\.rawValue, from: 0) { RecordVersion($0) })
        field(5, &reason, .text)
        field(6, &author, .text)
        field(7, &split, SplitMessage.coding)
        field(8, &window, .duration.unless(.zero))
    }

    func validate() throws(Rejection) {
        guard (0...100).contains(percent), window == .zero || Self.windows.contains(window) else {
            throw .malformedRule
        }
    }
}

/// A zone with its weight, or the value of a split with its percentage.
extension ZoneSchedule.Share: ProtobufMessage {
    static var blank: Self { Self(zone: [], weight: 0) }

    mutating func map(_ field: inout ProtobufFields) {
        var (name, number) = (zone, weight)
        field(1, &name, .text)
        field(2, &number, .varint)
        self = Self(zone: name, weight: number)
    }

    func validate() throws(Rejection) {
        guard !zone.isEmpty, weight <= OperatorRule.weightMax else { throw .malformedRule }
    }
}

private struct SplitMessage: ProtobufMessage {
    var key: [UInt8] = []
    var shares: [ZoneSchedule.Share] = []

    static var blank: Self { Self() }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &key, .text)
        field(2, &shares, .messages(countMax: Split.sharesMax))
    }

    static var coding: FieldCoding<Split?> {
        FieldCoding<Self?>.optional(.message, from: .blank).converted(
            { $0.map(Self.init) }, from: nil
        ) {
            message throws(Rejection) in
            guard let split = message?.split else { throw .malformedRule }
            return split
        }
    }

    private var split: Split? {
        let shares = shares.map { Split.Share(value: $0.zone, percent: $0.weight) }
        return Split.Key(text: key).flatMap { Split(by: $0, shares) }
    }
}

extension SplitMessage {
    fileprivate init(_ split: Split) {
        key = split.key.text
        shares = split.shares.map { ZoneSchedule.Share(zone: $0.value, weight: $0.percent) }
    }
}

extension Rejection {
    fileprivate static var malformedRule: Rejection {
        Rejection("a traffic rule breaks its limits")
    }
}
