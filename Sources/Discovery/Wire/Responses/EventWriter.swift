package import DiscoveryCore

/// Writes the responses to why and events, which bilibili nodes do not have.
enum EventWriter {
    static func append(_ report: EventReport, to out: inout [UInt8]) {
        begin(with: report.events, namesEnv: false, to: &out)
        out.append(#","instances":["#)
        for (index, row) in report.rows.enumerated() {
            if index > 0 { out.append(",") }
            out.append(#"{"zone":"#)
            out.append(quoted: row.key.zone, of: row.key.packed)
            out.append(#","status":"#)
            out.append(number: Int64(row.status.rawValue))
            out.append(#","liveness":"\#(row.liveness.name)""#)
            out.append(#","state":"\#(row.state.name)","has_share":\#(row.hasShare)"#)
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
            if let rule = row.exclusion {
                out.append(
                    member: rule.kind == .split ? "split" : "evacuation", Array(rule.name.utf8))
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

    static func append(_ page: FeedPage, to out: inout [UInt8]) {
        begin(with: page.events, namesEnv: true, to: &out)
        out.append(#","cursor":"\#(page.cursor.text)","gap":\#(page.hasGap)"#)
        out.append(#","more":\#(page.hasMore),"remembered_since":"#)
        out.append(number: page.rememberedSince)
        out.append(#","complete_since":"#)
        out.append(number: page.completeSince)
        out.append(#","unheard":"#)
        out.append(list: page.unheard.map { Array($0.utf8) })
        out.append("}}")
    }

    private static func begin(with events: [Event], namesEnv: Bool, to out: inout [UInt8]) {
        out.append(ResponseWriter.dataHead + #"{"events":["#)
        for (index, event) in events.enumerated() {
            if index > 0 { out.append(",") }
            append(event, namesEnv: namesEnv, to: &out)
        }
        out.append("]")
    }

    private static func append(_ event: Event, namesEnv: Bool, to out: inout [UInt8]) {
        out.append(#"{"time":"#)
        out.append(number: event.time)
        out.append(#","kind":"\#(event.kind.name)""#)
        let (names, author) = (EventPlace(event), event.author)
        if namesEnv { out.append(member: "env", names.env) }
        out.append(member: "appid", names.appid)
        out.append(member: "zone", names.zone)
        out.append(member: "hostname", names.hostname)
        out.append(#","version":"#)
        out.append(number: event.version)
        out.append(member: "node", event.origin)
        out.append(member: "author", Array(author.address.utf8))
        out.append(member: "text", event.text)
        for (name, text) in [
            ("principal", author.principal), ("protocol", author.protocolName),
            ("rule", event.ruleName),
        ] where !text.isEmpty {
            out.append(member: name, Array(text.utf8))
        }
        out.append(#","silent_milliseconds":"#)
        out.append(number: event.silence / TimeSpan.millisecond)
        out.append("}")
    }
}

/// The names that an event is about. A traffic rule has only some of them.
package struct EventPlace {
    package private(set) var env: [UInt8] = []
    package private(set) var appid: [UInt8] = []
    package private(set) var zone: [UInt8] = []
    package private(set) var hostname: [UInt8] = []

    package init(_ event: Event) {
        let key = event.key
        func field(_ range: ByteRange) -> [UInt8] { Array(key.packed[range.range]) }
        if event.app != nil { (env, appid) = (field(key.env), field(key.appid)) }
        if !event.kind.isOfRule, !event.kind.isOfExemption {
            (zone, hostname) = (field(key.zone), field(key.hostname))
        }
        guard let subject = event.subject else { return }
        zone = subject.evacuatedZone ?? []
        if let name = subject.env { env = name }
    }
}

extension [UInt8] {
    /// A further member of an object.
    mutating func append(member name: String, _ text: [UInt8]) {
        append(#","\#(name)":"#)
        append(quoted: text.span)
    }
}
