/// Whether a node knows enough to respond with a list; see `mayServe`.
///
/// A node that has started empty cannot tell a new cluster from one that has lost its records. Its
/// store and its clients can, and give it signs. For the rest of its first minute, the node then
/// withholds each list that lacks instances. Clients of all protocols keep their lists meanwhile.
struct Readiness {
    /// What a response would contain.
    enum List {
        case app(AppKey)
        /// The names of the apps, or what an operator is shown of them.
        case names
        /// The instances of all apps, which a client takes for complete.
        case allInstances
    }

    /// The list that a response would replace at the client.
    enum HeldList {
        /// The native API has always said "not found" to a client that shows no list.
        case nothing
        /// The client may have a list from before the start, but its protocol does not show that.
        case unstated
        case named(latest: Int64)
        /// The list is from this process, so all that has left it since was removed here.
        case own
    }

    enum Transition {
        /// The first minute counts from here, because no provider could register before.
        case portOpened
        /// The store had nearly everything that the node held before its start.
        case restoredAll
        /// A peer is sending the registry, and counts as stalled at this time. Nil: no peer is.
        case transferring(until: Instant?)
        /// A peer has sent everything.
        case caughtUp
        /// Whether the seeds refuse this node, whose lists then lack their cluster's instances.
        case shutOut(Bool)
        case pausedLong
        case timePassed
    }

    private enum Phase {
        /// `enableprotect` withholds all lists.
        case protected(until: Instant)
        /// Signs count until `firstMinuteEnd`.
        case firstMinute
        case settled
    }

    /// Providers renew every 30 s, so each has had two chances to register again.
    private static let firstMinuteLength = TimeSpan.minute
    private static let backfillLead = 20 * TimeSpan.second

    private var phase: Phase
    private var firstMinuteEnd: Instant
    private var missing = MissingInstances()
    private(set) var isShutOut = false
    /// When an unfinished transfer of the registry counts as stalled. Until then no timer ends.
    private var transferDeadline: Instant?
    /// Until a peer has sent everything, because a stalled transfer may go on at any time.
    private var hasBegunTransfer = false
    private(set) var hasRestoredAll = false
    /// From when on the node knows all instances: every client has had a lease to renew here, or a
    /// peer has sent everything.
    private var completeFrom: Instant
    private let lease: TimeSpan
    /// When the node was made.
    private let began: WallTime
    /// Whether a store or a peer has brought instances from before the start. Then a client's older
    /// list is no sign, as when a node of a young cluster restarts.
    private var hasInherited = false
    /// The clients that have a reason to ask for deltas. Nil once a catalog with an app was given.
    private var catalogReaders: Set<UInt32>? = []
    /// Whether each peer is reachable and has been compared with. Kept up only until `isComplete`.
    var isInStepWithPeers = false
    private var hasPaused = false

    init(settings: NodeSettings, at now: Moment) {
        (lease, began) = (settings.lease, now.wall)
        completeFrom = now.monotonic.addingSaturated(lease)
        firstMinuteEnd = now.monotonic.addingSaturated(Self.firstMinuteLength)
        let protection = settings.startupProtection
        phase =
            protection > .zero
            ? .protected(until: now.monotonic.addingSaturated(protection)) : .firstMinute
    }

    // MARK: The question

    /// Whether the node may respond with the list. An empty list takes all instances from a client,
    /// so it also needs the certainty that they have gone.
    @inline(__always)
    func mayServe(
        _ list: @autoclosure () -> List, isEmpty: Bool = false, replacing held: HeldList = .nothing,
        at now: Instant
    ) -> Bool {
        if isProtected || isBehind, isIncomplete(list()) { return false }
        guard isEmpty else { return true }
        switch held {
        case .nothing, .own: return true
        case .unstated: return !isBehind
        case .named(let latest): return isComplete(at: now) && !isBehind || hasHad(latest)
        }
    }

    /// The nodes are always listed, so that a client can find another node.
    private func isIncomplete(_ list: List) -> Bool {
        switch list {
        case .app(let app):
            !AppKey.namesNodes(app.packed.span)
                && (isProtected || isShutOut || missing.has(MissingInstances.name(of: app)))
        case .names: isProtected
        case .allInstances: true
        }
    }

    /// Whether this node has had all instances of the list with this timestamp. The node may lack
    /// other instances, but what has left such a list was removed.
    private func hasHad(_ latest: Int64) -> Bool {
        isInStepWithPeers && !hasPaused && !isTransferring
            && (hasRestoredAll || hasInherited && !isBehind || !isFromBefore(latest))
    }

    private func isFromBefore(_ latest: Int64) -> Bool {
        LatestTimestamp.isEarlier(latest, than: began.nanoseconds)
    }

    // MARK: The state

    @inline(__always)
    var isProtected: Bool { if case .protected = phase { true } else { false } }
    /// Whether the node knows that it lacks instances.
    @inline(__always)
    var isBehind: Bool { isShutOut || !missing.isEmpty }
    @inline(__always)
    var takesSigns: Bool { if case .settled = phase { false } else { true } }
    var isTransferring: Bool { transferDeadline != nil }

    @inline(__always)
    var nextDue: Instant? {
        switch phase {
        case .protected(let until): transferDeadline ?? until
        case .firstMinute: transferDeadline ?? firstMinuteEnd
        case .settled: transferDeadline
        }
    }

    func isComplete(at now: Instant) -> Bool { completeFrom <= now && !isTransferring }

    /// Whether the node holds enough for its next start to respond from.
    func holdsAll(at now: Instant) -> Bool { hasRestoredAll || isComplete(at: now) }

    /// An importer's first pod would open its app to consumers, so providers go first.
    func wantsBackfill(at now: Instant) -> Bool {
        isProtected || now.addingSaturated(Self.backfillLead) >= firstMinuteEnd
    }

    mutating func take(_ transition: Transition, in step: inout Step) {
        let now = step.now
        switch transition {
        case .portOpened:
            firstMinuteEnd = now.addingSaturated(Self.firstMinuteLength)
            if !takesSigns, !holdsAll(at: now) { phase = .firstMinute }
        case .restoredAll:
            hasRestoredAll = true
            settle()
        case .transferring(let deadline):
            // A node that had everything stays ready.
            guard hasBegunTransfer || isProtected || !holdsAll(at: now) else { return }
            (transferDeadline, hasBegunTransfer) = (deadline, hasBegunTransfer || deadline != nil)
        case .caughtUp:
            if isProtected { step.log(.startupProtectionEnded) }
            (transferDeadline, hasBegunTransfer) = (nil, false)
            completeFrom = min(completeFrom, now)
            settle()
        case .shutOut(let isRefused): isShutOut = isRefused && takesSigns
        case .pausedLong: (completeFrom, hasPaused) = (now.addingSaturated(lease), true)
        case .timePassed:
            guard transferDeadline ?? .min <= now else { return }
            transferDeadline = nil
            if case .protected(let until) = phase, until <= now {
                phase = .firstMinute
                step.log(.startupProtectionEnded)
            }
            if case .firstMinute = phase, firstMinuteEnd <= now { settle() }
        }
    }

    private mutating func settle() {
        (phase, missing, isShutOut) = (.settled, MissingInstances(), false)
    }

    // MARK: Signs

    mutating func noteLeftOut(_ key: InstanceKey) { if takesSigns { missing.add(key) } }

    mutating func noteIncomplete(_ app: AppKey) {
        guard takesSigns, !AppKey.namesNodes(app.packed.span) else { return }
        missing.addUnnamed(of: MissingInstances.name(of: app))
    }

    mutating func noteUnknown(id subject: UInt64) {
        if takesSigns { missing.addUnnamed(of: subject) }
    }

    mutating func noteRegistration(withID subject: UInt64, in app: AppKey) {
        if missing.has(subject) { noteIncomplete(app) }
    }

    /// `upSince`: nil for an instance that has registered again after an empty start.
    mutating func noteArrival(of key: InstanceKey, upSince: WallTime?) {
        missing.remove(key)
        if let upSince, upSince < began { hasInherited = true }
    }

    /// Called with the timestamps of a client's list and of the node's. `app`: nil for a catalog.
    mutating func noteClientList(_ known: Int64, present: Int64, of app: AppKey?) {
        // A list with an instance has the time of a write.
        guard known > TimeSpan.day.nanoseconds, isFromBefore(known),
            LatestTimestamp.differ(known, present), LatestTimestamp.hasContent(known)
        else { return }
        noteOlderList(of: app)
    }

    mutating func noteCatalogGiven(hasApp: Bool, to client: UInt32) {
        if hasApp { catalogReaders = nil }
        if client != 0, catalogReaders?.count ?? 0 < 1_024 { catalogReaders?.insert(client) }
    }

    /// A client that asks for changes holds a catalog.
    mutating func noteChangesWanted(by client: UInt32) {
        if catalogReaders?.contains(client) == false { noteOlderList(of: nil) }
    }

    private mutating func noteOlderList(of app: AppKey?) {
        guard takesSigns, !hasInherited || isTransferring else { return }
        if let app { noteIncomplete(app) } else { missing.addUnnamed(of: 0) }
    }
}
