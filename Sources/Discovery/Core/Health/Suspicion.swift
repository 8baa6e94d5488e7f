/// What other nodes have said of an instance whose state is in question.
struct Suspicion {
    struct PeerResult {
        /// host:port.
        let node: String
        let response: IndirectCheckResponse
        let asked: Instant
        /// The time that `IndirectCheckResponse.isRecent` refers to.
        let since: Instant

        var isUnanswered: Bool { response.statuses.contains { $0 == .timedOut || $0 == .pending } }
        /// When the node took the instance out, at the latest.
        var outSince: Instant? { response.outFor.map { asked - min($0, Timeout.ageMax) } }

        func isRecent(since time: Instant) -> Bool { response.isRecent && since >= time }

        /// A pass from before the last change of the network lets nothing in.
        func status(of check: Check, at position: Int, since time: Instant) -> CheckStatus {
            let isOutdated = check.kind != .ttl && !isRecent(since: time)
            return response[position] == .passing && isOutdated ? .pending : response[position]
        }
    }

    /// The check that times out at all nodes that were asked.
    struct Agreement {
        let check: Int
        let reason: Reason
        /// host:port of the node that the reason is from.
        let node: String
        /// When the nodes first agreed.
        let since: Instant
        /// When the first node took the instance out; nil if none has.
        let outSince: Instant?
        /// The latest such time. A node that was cut off may have missed answers before it.
        let lastOutSince: Instant?
        /// Whether one of the nodes has seen the time-out come during a mass time-out.
        let isOfMass: Bool
        /// Whether all have said so lately, of runs after the last change of the network.
        var isConfirmed: Bool
    }

    /// When the suspicion began, or the check statuses last changed. The rounds slow down from then
    /// on.
    private(set) var lastChange: Instant
    /// Runs from before this time decide nothing.
    private(set) var notBefore = Instant.min
    /// The greatest status of each check; none until the first round.
    private(set) var statuses: [CheckStatus] = []
    private(set) var agreement: Agreement?
    private var peerResults: [PeerResult] = []

    init(at now: Instant) { lastChange = now }

    /// `new`: nil unless a check times out at all nodes. The old one stays until one has an answer.
    mutating func update(_ statuses: [CheckStatus], _ new: Agreement?, at now: Instant) {
        if statuses != self.statuses { (self.statuses, lastChange) = (statuses, now) }
        if new == nil, let check = agreement?.check, statuses[check] == .pending {
            agreement?.isConfirmed = false
        } else {
            agreement = new
        }
    }

    mutating func requireNewRuns(at now: Instant) {
        notBefore = now
        agreement?.isConfirmed = false
    }

    func peerResult(of member: Roster.Member) -> PeerResult? {
        peerResults.first { $0.node == member.address }
    }

    mutating func add(_ peerResult: PeerResult) {
        peerResults.removeAll { $0.node == peerResult.node }
        peerResults.append(peerResult)
    }

    /// What a node has said before it went away means nothing when it returns.
    mutating func forgetAll(but members: [Roster.Member]) {
        peerResults.removeAll { peerResult in !members.contains { $0.address == peerResult.node } }
    }
}
