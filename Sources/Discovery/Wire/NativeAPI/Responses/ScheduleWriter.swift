package import DiscoveryCore

/// How `scheduler` is written. A client can read only one of the two shapes, and discards the whole
/// answer if it gets the other one.
package enum SchedulerShape: String, Sendable, CaseIterable {
    /// `{"clients":{"sh001":{"zones":{"sh002":{"weight":1}}}},"remark":""}`: bilibili nodes, kratos
    /// from v0.3 on.
    case object
    /// `[{"src":"sh001","dst":{"sh002":1}}]`: the Go SDK, kratos before v0.3.
    case array
    /// As `object`, but clients that may need `array` get a file's schedule in the file's form, and
    /// no schedule that comes only from traffic rules.
    case auto
}

extension ScheduleFormat {
    package init(_ shape: SchedulerShape) {
        self.init(name: shape.rawValue, isForGoSDK: shape == .array, isChosen: shape != .auto) {
            ZoneSchedule.encoded($0, $1, shape)
        }
    }
}

extension ZoneSchedule {
    package init(rules: [Rule], remark: [UInt8], shape: SchedulerShape, isArray: Bool = false) {
        self.init(rules: rules, remark: remark, isArray: isArray) {
            Self.encoded($0, remark, shape)
        }
    }

    static func encoded(_ rules: [Rule], _ remark: [UInt8], _ shape: SchedulerShape)
        -> [UInt8]
    {
        var out: [UInt8] = []
        switch shape {
        case .object, .auto: appendObject(rules, remark, to: &out)
        case .array: appendArray(rules, to: &out)
        }
        return out
    }

    private static func appendObject(
        _ rules: [Rule], _ remark: [UInt8], to out: inout [UInt8]
    ) {
        out.append(#"{"clients":{"#)
        for (index, rule) in rules.enumerated() {
            if index > 0 { out.append(",") }
            out.append(quoted: rule.caller.span)
            out.append(#":{"zones":{"#)
            for (index, share) in rule.shares.enumerated() {
                if index > 0 { out.append(",") }
                out.append(quoted: share.zone.span)
                out.append(#":{"weight":"#)
                out.append(number: share.weight)
                out.append("}")
            }
            out.append("}}")
        }
        out.append(#"},"remark":"#)
        out.append(quoted: remark.span)
        out.append("}")
    }

    private static func appendArray(_ rules: [Rule], to out: inout [UInt8]) {
        out.append("[")
        for (index, rule) in rules.enumerated() {
            out.append(index == 0 ? #"{"src":"# : #",{"src":"#)
            out.append(quoted: rule.caller.span)
            out.append(#","dst":{"#)
            for (index, share) in rule.shares.enumerated() {
                if index > 0 { out.append(",") }
                out.append(quoted: share.zone.span)
                out.append(":")
                out.append(number: share.weight)
            }
            out.append("}}")
        }
        out.append("]")
    }
}
