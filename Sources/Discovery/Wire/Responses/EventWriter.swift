package import DiscoveryCore

/// Writes the answer to why, which Go nodes do not have.
package enum EventWriter {
    static func append(_ report: EventReport, to out: inout [UInt8]) {
        out.append(ResponseWriter.dataHead)
        out.append(#"{"events":["#)
        for (index, event) in report.events.enumerated() {
            if index > 0 { out.append(",") }
            append(event, to: &out)
        }
        out.append(#"],"instances":["#)
        for (index, row) in report.rows.enumerated() {
            if index > 0 { out.append(",") }
            out.append(#"{"zone":"#)
            out.append(quoted: row.key.zone, of: row.key.packed)
            out.append(#","status":"#)
            out.append(number: Int64(row.status.rawValue))
            out.append(#","liveness":"\#(row.liveness.name)""#)
            out.append(#","drained":\#(row.isDrained),"overdue":\#(row.isOverdue)"#)
            out.append(#","silent_milliseconds":"#)
            out.append(number: row.silence / TimeSpan.millisecond)
            if let health = row.health { append(health, to: &out) }
            if row.isPermanent { out.append(#","permanent":true"#) }
            if row.isHidden { out.append(#","hidden":true"#) }
            for kind in Orders.Kind.allCases {
                guard let value = row.orders[kind] else { continue }
                out.append(#","\#(kind)":"#)
                out.append(quoted: value.span)
            }
            if let record = row.machineRecord {
                out.append(#","machine":"#)
                out.append(quoted: record.hostname, of: record.packed)
            }
            if let name = row.evacuation.map({ Array($0.name.utf8) }) {
                out.append(#","evacuation":"#)
                out.append(quoted: name.span)
            }
            if let checker = row.checker.map({ Array($0.utf8) }) {
                out.append(#","checked_by":"#)
                out.append(quoted: checker.span)
            }
            out.append("}")
        }
        out.append(#"],"evictions_paused":\#(report.isSelfPreserving),"unheard":"#)
        out.append(list: report.unheard.map { Array($0.utf8) })
        if report.isFailingOpen { out.append(#","failing_open":true"#) }
        out.append("}}")
    }

    private static func append(_ health: Health, to out: inout [UInt8]) {
        out.append(#","\#(health.state.name)":{"reason":"#)
        out.append(quoted: health.reason.text.span)
        out.append(#","node":"#)
        out.append(quoted: health.observer.span)
        out.append(#","since":"#)
        out.append(number: health.since)
        out.append("}")
    }

    static func append(_ event: Event, to out: inout [UInt8]) {
        let key = event.key
        out.append(#"{"time":"#)
        out.append(number: event.time)
        out.append(#","kind":"\#(name(of: event.kind))","appid":"#)
        out.append(quoted: key.appid, of: key.packed)
        out.append(#","zone":"#)
        out.append(quoted: key.zone, of: key.packed)
        out.append(#","hostname":"#)
        out.append(quoted: key.hostname, of: key.packed)
        out.append(#","version":"#)
        out.append(number: event.version)
        for (name, text) in [
            ("node", event.origin), ("author", event.author), ("text", event.text),
        ] {
            out.append(#","\#(name)":"#)
            out.append(quoted: text.span)
        }
        out.append(#","silent_milliseconds":"#)
        out.append(number: event.silence / TimeSpan.millisecond)
        out.append("}")
    }

    package static func name(of kind: Event.Kind) -> String {
        switch kind {
        case .registered: "registered"
        case .moved: "moved"
        case .changed: "changed"
        case .cancelled: "cancelled"
        case .evicted: "evicted"
        case .drained: "drained"
        case .undrained: "undrained"
        case .drainEnded: "drain_ended"
        case .refused: "refused"
        case .critical: "critical"
        case .recovered: "recovered"
        case .warning: "warning"
        case .passing: "passing"
        }
    }
}
