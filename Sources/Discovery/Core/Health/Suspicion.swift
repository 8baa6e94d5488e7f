/// What a node has heard from the witnesses of an instance whose state is in question.
struct Suspicion {
    struct Statement {
        let witness: String
        let testimony: Testimony
        let asked: Instant
        /// The time that `Testimony.isRecent` refers to.
        let since: Instant

        var isUnanswered: Bool { testimony.findings.contains { $0 == .silent || $0 == .pending } }
        /// When the witness took the instance out, at the latest.
        var outSince: Instant? {
            testimony.outFor.map { asked - min($0, Silence.ageMax) }
        }

        func isRecent(since time: Instant) -> Bool { testimony.isRecent && since >= time }

        /// A pass from before the last change of the network lets nothing in.
        func finding(of check: Check, at position: Int, since time: Instant) -> Finding {
            let isOutdated = check.kind != .ttl && !isRecent(since: time)
            return testimony[position] == .passing && isOutdated ? .pending : testimony[position]
        }
    }

    /// The check that is silent to all witnesses.
    struct Agreement {
        let check: Int
        let reason: Reason
        let witness: String
        /// When they first agreed.
        let since: Instant
        /// When the first of them took the instance out; nil if none has.
        let outSince: Instant?
        /// The latest such time. A node that was cut off may have missed answers before it.
        let lastOutSince: Instant?
        /// Whether all have said so lately, of runs after the last change of the network.
        var isConfirmed: Bool
    }

    /// When the suspicion began, or the findings last changed. The rounds slow down from then on.
    var lastChange: Instant
    /// Runs from before this time decide nothing.
    var notBefore = Instant.min
    /// The greatest finding of each check; none until the first round.
    private(set) var findings: [Finding] = []
    var agreement: Agreement?
    private var statements: [Statement] = []

    init(at now: Instant) { lastChange = now }

    /// `new`: nil unless a check is silent to all. The old one stays until somebody has an answer.
    mutating func update(_ findings: [Finding], _ new: Agreement?, at now: Instant) {
        if findings != self.findings { (self.findings, lastChange) = (findings, now) }
        if new == nil, let check = agreement?.check, findings[check] == .pending {
            agreement?.isConfirmed = false
        } else {
            agreement = new
        }
    }

    func statement(of member: Roster.Member) -> Statement? {
        statements.first { $0.witness == member.address }
    }

    mutating func add(_ statement: Statement) {
        statements.removeAll { $0.witness == statement.witness }
        statements.append(statement)
    }

    /// What a node has said before it went away means nothing when it returns.
    mutating func forgetAll(but members: [Roster.Member]) {
        statements.removeAll { statement in !members.contains { $0.address == statement.witness } }
    }
}

/// What a node has concluded from silence.
struct Silence {
    /// What another node says of a longer silence is cut to this.
    static let ageMax = 30 * Duration.day

    /// Critical, or a warning while doubt keeps the instance in.
    var health: Health
    /// The position of the silent check.
    let check: Int
    /// Since when the instance has had this state.
    var since: Instant
    /// Set while the instance is left out of all lists: the hash of its address.
    var hiddenAt: UInt64?

    var isHidden: Bool { hiddenAt != nil }
}
