/// Whether an app fails open, so that its unreachable instances stay listed. Like Envoy's panic
/// threshold, it does so while too little of its weight is healthy.
///
/// Machines that lose the network together time out one by one. So a healthy instance speaks
/// against an unreachable instance only if it has shown a sign of life since that time-out began.
struct FailOpen {
    /// An instance that would take traffic if it were healthy.
    struct Member {
        let weight: Int64
        /// When the instance last showed a sign of life; nil unless it is healthy.
        let heard: Instant?
    }

    /// An unreachable instance that failing open may list.
    struct Candidate {
        let began: Instant
        let isOut: Bool
        /// An instance that went out long ago is no member. Otherwise each restart after a
        /// scale-down would bring the dead back. It is the last resort of an app without a healthy
        /// instance.
        let isSettled: Bool
    }

    /// Whether too little is healthy even if all that have not timed out yet will answer.
    let isCertain: Bool
    private let hasHealthy: Bool
    /// The latest time since which enough weight has shown a sign of life.
    private let quorum: Instant?

    /// `percent`: how much of the weight must be healthy.
    init(_ members: [Member], percent: Int) {
        let total = members.reduce(Int128(0)) { $0 + Int128($1.weight) }
        let healthy = members.filter { $0.heard != nil }
        var missing = total * Int128(percent)
        var quorum: Instant? = percent == 0 ? .max : nil
        for member in healthy.sorted(by: { $0.heard ?? .min > $1.heard ?? .min })
        where quorum == nil {
            missing -= Int128(member.weight) * 100
            if missing <= 0 { quorum = member.heard }
        }
        (self.quorum, isCertain, hasHealthy) = (quorum, quorum == nil, !healthy.isEmpty)
    }

    func lists(_ candidate: Candidate) -> Bool {
        if candidate.isSettled { return isCertain && !hasHealthy }
        return candidate.isOut ? isCertain : quorum.map { $0 < candidate.began } ?? true
    }
}
