/// Whether a node knows enough to respond, and above all to say "nothing".
///
/// A node that has started empty cannot tell a new cluster from one that has lost its records. Its
/// clients can: they renew instances that it does not know, or hold lists that it never gave. From
/// the first such sign to the end of its first minute, the node refuses every read whose response
/// would be "nothing". Clients of all protocols keep their lists after a refusal.
///
/// The native API has always said "not found" in that minute, and its clients rely on that. So its
/// reads are refused only for a sign that they give themselves; see `Query.isJudgedAlone`.
struct Readiness {
    /// Providers renew every 30 s, so each has had two chances to register again.
    private static let emptyStartLength = TimeSpan.minute
    private static let backfillLead = 20 * TimeSpan.second

    /// Until when consumers' reads are refused after the start; nil once that is over.
    private var protectedUntil: Instant?
    /// When an unfinished transfer of the registry counts as stalled. Until then no timer ends.
    private var transferDeadline: Instant?
    /// Until a peer has sent everything, because a stalled transfer may go on at any time.
    private var hasBegunTransfer = false
    /// Whether the store had nearly everything that the node held before its start.
    private(set) var hasRestoredAll = false
    /// From when on the node knows all instances: every client has had a lease to renew here, or a
    /// peer has sent everything.
    private var completeFrom: Instant
    private let lease: TimeSpan
    /// When the node was made.
    private let began: WallTime
    private var emptyStartEnd: Instant
    /// Whether a client has shown that it knows more than the node.
    private var isBehindClients = false
    /// The clients that have a reason to ask for deltas. Nil once a catalog with an app was given.
    private var catalogReaders: Set<UInt32>? = []
    /// Whether each peer is reachable and has been compared with. Kept up only until `isComplete`.
    var isInStepWithPeers = false
    private var hasPaused = false

    init(settings: NodeSettings, at now: Moment) {
        (lease, began) = (settings.lease, now.wall)
        completeFrom = now.monotonic.addingSaturated(lease)
        emptyStartEnd = now.monotonic.addingSaturated(Self.emptyStartLength)
        let protection = settings.startupProtection
        protectedUntil = protection > .zero ? now.monotonic.addingSaturated(protection) : nil
    }

    // MARK: What the node may say

    @inline(__always)
    var isProtected: Bool { protectedUntil != nil }
    var isTransferring: Bool { transferDeadline != nil }
    @inline(__always)
    var nextDue: Instant? { transferDeadline ?? protectedUntil }

    func isComplete(at now: Instant) -> Bool { completeFrom <= now && !isTransferring }

    /// Whether the node holds enough for its next start to respond from.
    func holdsAll(at now: Instant) -> Bool { hasRestoredAll || isComplete(at: now) }

    @inline(__always)
    var withholdsEmptyUntil: Instant { isBehindClients && !hasRestoredAll ? emptyStartEnd : .min }

    @inline(__always)
    func withholdsEmpty(at now: Instant) -> Bool { now < withholdsEmptyUntil }

    @inline(__always)
    func withholdsEmpty(from waiter: Waiter, at now: Instant) -> Bool {
        waiter.mayHoldLostList && withholdsEmpty(at: now)
    }

    /// Without protection the first pod would open the catalog to consumers, so providers go first.
    func wantsBackfill(at now: Instant) -> Bool {
        isProtected || !withholdsEmpty(at: now.addingSaturated(Self.backfillLead))
    }

    /// Whether a client may be told that its list has become empty.
    @inline(__always)
    func mayTakeListAway(_ latest: Int64, from waiter: Waiter, at now: Instant) -> Bool {
        isComplete(at: now) && !withholdsEmpty(from: waiter, at: now) || knowsList(latest)
    }

    /// Whether this node has had all instances of the list with this timestamp. The node may lack
    /// other instances, but what has left such a list was removed.
    func knowsList(_ latest: Int64) -> Bool {
        isInStepWithPeers && !hasPaused && !isTransferring && latest > 0
            && (hasRestoredAll || !LatestTimestamp.isEarlier(latest, than: began.nanoseconds))
    }

    /// `latest`: the client's timestamp; 0 if it shows no list.
    @inline(__always)
    func mayReportEmpty(to latest: Int64, at now: Instant) -> Bool {
        latest <= 0 || (isComplete(at: now) && !withholdsEmpty(at: now)) || knowsList(latest)
    }

    /// Whether a held wait may be told that its last instance has gone. A client with this node's
    /// own list always may: all that it could keep has been removed here.
    @inline(__always)
    func mayReportEmptying(to latest: Int64, parkedAt latestHere: Int64, at now: Instant) -> Bool {
        !withholdsEmpty(at: now) || !LatestTimestamp.differ(latest, latestHere)
    }

    /// Whether `known` names a list from before the start, and another one than `present` does.
    func isFromBefore(_ known: Int64, present: Int64) -> Bool {
        known > 0 && LatestTimestamp.isEarlier(known, than: began.nanoseconds)
            && LatestTimestamp.differ(known, present)
    }

    // MARK: The node's own life

    /// The first minute counts from here, because no provider could register before.
    mutating func notePortOpen(at now: Instant) {
        if emptyStartEnd != .min { emptyStartEnd = now.addingSaturated(Self.emptyStartLength) }
    }

    mutating func noteRestored(all: Bool) {
        hasRestoredAll = all
        if all { protectedUntil = nil }
    }

    /// Called as a transfer goes on, and with nil at its end. A node that had everything stays
    /// ready.
    mutating func noteTransfer(until deadline: Instant?, at now: Instant) {
        guard hasBegunTransfer || isProtected || !holdsAll(at: now) else { return }
        (transferDeadline, hasBegunTransfer) = (deadline, hasBegunTransfer || deadline != nil)
        if let deadline, isInFirstMinute(at: now) { emptyStartEnd = max(emptyStartEnd, deadline) }
    }

    /// Called when a peer has sent everything.
    mutating func noteCaughtUp(in step: inout Step) {
        (transferDeadline, hasBegunTransfer) = (nil, false)
        (completeFrom, emptyStartEnd) = (min(completeFrom, step.now), .min)
        if protectedUntil.take() != nil { step.log(.startupProtectionEnded) }
    }

    mutating func noteLongPause(at now: Instant) {
        (completeFrom, hasPaused) = (now.addingSaturated(lease), true)
    }

    mutating func advance(in step: inout Step) {
        if transferDeadline ?? .max <= step.now { transferDeadline = nil }
        guard let until = protectedUntil, until <= step.now, !isTransferring else { return }
        protectedUntil = nil
        step.log(.startupProtectionEnded)
    }

    // MARK: Signs that a client knows more

    @inline(__always)
    func isInFirstMinute(at now: Instant) -> Bool { now < emptyStartEnd }

    @inline(__always)
    func looksForSigns(at now: Instant) -> Bool { isInFirstMinute(at: now) && !isBehindClients }

    mutating func noteBetterInformedClient() { isBehindClients = true }

    mutating func noteClientList(_ known: Int64, present: Int64) {
        if isFromBefore(known, present: present) { isBehindClients = true }
    }

    mutating func noteCatalogGiven(hasApp: Bool, to client: UInt32) {
        if hasApp { catalogReaders = nil }
        if client != 0, catalogReaders?.count ?? 0 < 1_024 { catalogReaders?.insert(client) }
    }

    /// A client that asks for changes holds a catalog.
    mutating func noteChangesWanted(by client: UInt32) {
        if catalogReaders?.contains(client) == false { isBehindClients = true }
    }
}
