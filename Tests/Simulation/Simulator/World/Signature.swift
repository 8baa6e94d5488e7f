import DiscoveryBilibiliNodes
import DiscoveryCore

/// Requests and answers of nodes, as numbers for the digest and as words for people.
enum Signature {
    static func of(_ request: NodeRequest) -> UInt64 {
        switch request {
        case .nodes: 1
        case .fetchAll: 2
        case .write(let write):
            Names.fold(write.key.packed, from: UInt64(bitPattern: write.version.rawValue))
        case .set(_, let version, _): UInt64(bitPattern: version.rawValue)
        case .exchange(let exchange): of(exchange)
        }
    }

    private static func of(_ exchange: Exchange) -> UInt64 {
        switch exchange {
        case .changes(let changes):
            changes.records.reduce(Names.fold(changes.bytes, from: 3)) {
                Names.fold($1.key.packed, from: $0) ^ UInt64(bitPattern: $1.version.rawValue)
            }
        case .compare(let sum, _, _): sum
        case .entries(let entries):
            entries.instances.reduce(6) { Names.fold($1.key.packed, from: $0) ^ $1.digest }
        case .events(let query): Names.fold(query.app.packed, from: 7)
        case .eventSync: 9
        case .consumers: 10
        case .zoneResults: 11
        case .checkRequests(let checkRequests):
            checkRequests.reduce(8) { Names.fold($1.key.packed, from: $0) }
        }
    }

    static func name(_ request: NodeRequest) -> String {
        switch request {
        case .nodes: "nodes"
        case .fetchAll: "fetch/all"
        case .write(let write):
            switch write.action {
            case .register: "register"
            case .renew: "renew"
            case .cancel: "cancel"
            }
        case .set: "set"
        case .exchange(.changes): "changes"
        case .exchange(.compare): "compare"
        case .exchange(.entries): "entries"
        case .exchange(.events): "events"
        case .exchange(.eventSync): "event-sync"
        case .exchange(.consumers): "consumers"
        case .exchange(.checkRequests): "checks"
        case .exchange(.zoneResults(let query)): query.after == nil ? "notice" : "zone-results"
        }
    }

    static func text(_ request: NodeRequest) -> String {
        let name = name(request)
        switch request {
        case .nodes, .fetchAll, .exchange(.events), .exchange(.eventSync), .exchange(.consumers),
            .exchange(.zoneResults):
            return name
        case .write(let write):
            return "\(name) \(Names.text(write.key)) \(Trace.version(write.version))"
                + (write.isSameZone ? "" : " across zones")
        case .set(let changes, let version, let isSameZone):
            let keys = changes.map { Names.text($0.key) }.joined(separator: " ")
            return "\(name) \(keys) \(Trace.version(version))"
                + (isSameZone ? "" : " across zones")
        case .exchange(.changes(let changes)):
            let renewals = changes.renewals.map {
                Names.text(InstanceKey(packed: Array(changes.bytes[$0.key.range])))
            }
            return "\(name)\(changes.isSameZone ? "" : " across zones")"
                + (renewals.isEmpty ? "" : " renew \(renewals.joined(separator: " "));")
                + text(changes.records)
        case .exchange(.checkRequests(let checkRequests)):
            let list = checkRequests.map { Names.text($0.key) + ($0.ageMax == nil ? "" : "?") }
            return "\(name) \(list.joined(separator: " "))"
        case .exchange(.compare(let sum, _, _)): return "\(name) \(String(sum, radix: 16))"
        case .exchange(.entries(let entries)):
            let list = entries.instances.map {
                "\(Names.text($0.key)) \(Trace.version($0.version))"
            }
            return "\(name) of \(entries.buckets): "
                + list.joined(separator: ", ")
        }
    }

    static func text(_ records: [Record]) -> String {
        records.map { record in
            let verb =
                switch record.kind {
                case .instance: "has"
                case .cancelled: "cancelled"
                case .evicted: "evicted"
                case .crash: "critical"
                case .rule(let drain) where record.key.isDrain:
                    drain.isEnd ? "undrained" : "drained"
                case .rule(let rule): rule.isEnd ? "ended" : "set"
                }
            return " \(verb) \(Names.text(record.key)) \(Trace.version(record.version)) "
                + "(\(Trace.text(record.age)))"
        }.joined(separator: ",")
    }

    static func text(_ outcome: PeerAnswer.Outcome) -> String {
        switch outcome {
        case .noAnswer(let sentence): return "failed, \(sentence)"
        case .unable(let sentence): return "unable, \(sentence)"
        case .refused(let sentence): return "refused, \(sentence)"
        case .notAdmitted(let sentence): return "shut out, \(sentence)"
        case .answered(let code, let record):
            return "\(code)" + (record.map { text([$0]) } ?? "")
        case .all(let holdings): return "\(text(holdings.records))"
        case .exchanged(.changes(let reply)):
            return "wants \(reply.wanted), heard \(reply.heard.count), newer\(text(reply.newer))"
        case .exchanged(.checkResponses(let checkResponses)):
            return checkResponses.map { response in
                "\(response.request): \(response.isRecent ? "" : "earlier ")"
                    + response.statuses.map { "\($0)" }.joined(separator: " ")
            }.joined(separator: ", ")
        case .exchanged(.zoneResults(let page)):
            return page.zoneResults.map { "\(Names.text($0.key)) \($0.isDown ? "down" : "up")" }
                .joined(separator: ", ")
        case .exchanged(.later): return "later"
        case .exchanged(.same): return "same"
        case .exchanged(.groups(let groups, _)): return "\(groups.digests.count) sums of groups"
        case .exchanged(.digests): return "sums"
        case .exchanged(.events(let events)): return "\(events.count) events"
        case .exchanged(.eventSync(let page)): return "\(page.events.count) events"
        case .exchanged(.consumers(let page)): return "\(page.rows.count) consumers"
        case .exchanged(.entries(let found)):
            return "wants \(found.wanted.map(Names.text)),\(text(found.records))"
        }
    }
}
