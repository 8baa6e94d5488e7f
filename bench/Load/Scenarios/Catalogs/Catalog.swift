/// A read of everything that a registry has.
enum Catalog: CaseIterable {
    case consulServices, consulHealth, eurekaApps, prometheusTargets
    /// Eureka's delta has the changes of three minutes: at first all instances, later a few.
    case eurekaFirstDelta, eurekaDelta

    /// Ten a second for three minutes.
    static let deltaChanges = 1_800
    static let deltaSeconds = 180.0

    var name: String {
        switch self {
        case .consulServices: "Consul's `catalog/services`"
        case .consulHealth: "Consul's `health/state/any`"
        case .eurekaApps: "Eureka's `apps`"
        case .prometheusTargets: "Prometheus's targets"
        case .eurekaFirstDelta: "Eureka's `apps/delta` after a start"
        case .eurekaDelta: "Eureka's `apps/delta` three minutes later"
        }
    }

    var request: RequestTemplate {
        let path =
            switch self {
            case .consulServices: "/v1/catalog/services"
            case .consulHealth: "/v1/health/state/any"
            case .eurekaApps: "/eureka/apps"
            case .prometheusTargets: "/prometheus/targets"
            case .eurekaFirstDelta, .eurekaDelta: "/eureka/apps/delta"
            }
        return RequestTemplate(
            "GET \(path) HTTP/1.1\r\nHost: 127.0.0.1\r\nUser-Agent: bench\r\n"
                + "Accept: application/json\r\nAccept-Encoding: gzip\r\n\r\n")
    }

    var isDelta: Bool { self == .eurekaFirstDelta || self == .eurekaDelta }

    /// Throws unless the kept responses list what a registry of `count` instances has, and no other
    /// is much shorter than they. `changes`: how many were made meanwhile, at most.
    func check(_ responses: [Download], count: Int, perApp: Int, changes: Int) throws {
        let (marker, expected): (String, ClosedRange<Int>) =
            switch self {
            case .consulServices: (#""bench."#, count / perApp...count / perApp)
            case .consulHealth: (#""ServiceName":"bench."#, count...count)
            case .eurekaApps, .eurekaFirstDelta: (#""instanceId":"#, count...count)
            case .prometheusTargets: (#""__meta_discovery_hostname":"#, count...count)
            case .eurekaDelta:
                (#""instanceId":"#, min(count, Self.deltaChanges)...Self.deltaChanges + changes)
            }
        let kept = responses.filter(\.isKept)
        for response in kept {
            let body = try response.plainBody()
            let found = body.occurrences(of: marker)
            guard expected.contains(found) else {
                throw BenchError("\(name) has \(found) entries, not \(expected)")
            }
            guard !isDelta || body.firstPosition(of: "\"UP_\(count)_\"") != nil else {
                throw BenchError("\(name) lacks the hash code of \(count) instances")
            }
        }
        // A change alters the length a little.
        let shortest = (kept.map(\.plainByteCount).min() ?? 0) * 99 / 100
        if let short = responses.first(where: { $0.plainByteCount < shortest }) {
            throw BenchError("\(name) has \(short.plainByteCount) bytes, not \(shortest) or more")
        }
    }
}
