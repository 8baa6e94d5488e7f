internal import DiscoveryCore

/// Makes Eureka's clients read all apps again after one of them has got a remembered list.
///
/// A delta has only the changes of three minutes. A client notices a gap by the delta's hash, but
/// that counts only statuses, so a replaced instance would go unnoticed.
struct EurekaFullReload {
    /// A client with the usual interval first gets a true delta. If the first delta after a failure
    /// has a wrong hash, py-eureka-client waits for a lock that it holds itself, for good.
    private static let delay = 35 * TimeSpan.second
    /// Three of a client's usual intervals.
    private static let duration = 90 * TimeSpan.second

    private var start = Instant.longAgo

    mutating func noteRememberedList() { start = .max }

    mutating func noteRefusedDelta(at now: Instant) {
        if now - Self.duration < start { start = .max }
    }

    /// The time counts from the first delta, because a node refuses deltas after its start.
    mutating func pass(_ delta: inout AgentResponse, at now: Instant) {
        start = min(start, now + Self.delay)
        guard now >= start, now < start + Self.duration else { return }
        var bytes = delta.plainBytes
        let name = bytes.firstRange(of: "apps__hashcode".utf8)?.upperBound ?? bytes.count
        let isXML = bytes[name...].first == UInt8(ascii: ">")
        guard let gap = bytes[name...].firstRange(of: (isXML ? ">" : #"":""#).utf8) else { return }
        bytes.insert(contentsOf: "STALE_1_".utf8, at: gap.upperBound)
        delta.replaceBody(by: bytes)
    }
}
