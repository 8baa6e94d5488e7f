/// Decides which lists a node withholds after its start; see `cause`.
///
/// A node is *refilling* until every provider has had the time for one heartbeat, and for as long
/// as a copy from a peer makes progress. A complete store or copy ends the refilling at once.
struct Readiness {
    enum Phase: CaseIterable {
        /// `enableprotect` is set.
        case protected
        /// The node refills, but its lists lack the instances of its cluster.
        case refusedBySeeds
        case refilling
        case serving
    }

    /// What a response would contain.
    enum List: Equatable {
        case nodes
        /// One of the `IncompleteApps`, or a catalog that lacks instances or the name of such an
        /// app.
        case short(isEmpty: Bool)
        case other
    }

    enum Transition {
        /// No provider can register before this time.
        case portOpens(at: Instant)
        /// A peer is sending the registry, and counts as stalled at this time. Nil: no peer is.
        case copying(until: Instant?)
        /// A fresh and complete store, or a peer of this zone that is not refilling, has brought
        /// everything.
        case filled
        /// Such a peer cannot know the providers that have had no node since their zone went down.
        case copiedFromOtherZone
        case refusedBySeeds(Bool)
        case timePassed
    }

    /// One period of heartbeats, and a margin.
    static let refillTime = 35 * TimeSpan.second
    private static let clientsMax = 100_000

    private let began: Instant
    private let lease: TimeSpan
    /// These three deadlines are nil once they have passed.
    private var refillEnd: Instant?
    private var protectionEnd: Instant?
    private var copyEnd: Instant?
    /// A stalled copy may go on at any time.
    private var hasBegunCopy = false
    private(set) var isFilled = false
    private var isRefusedBySeeds = false
    var incompleteApps = IncompleteApps()
    /// Whether a client has begun here by reading all instances, and not by asking for changes.
    /// Several programs may look like one client, so the first request decides. Never walked.
    private var hasReadWhole: [UInt64: Bool] = [:]
    /// Only for `report`.
    private var hasMetEarlierList = false

    init(settings: NodeSettings, at now: Instant) {
        (began, lease) = (now, settings.lease)
        refillEnd = now.addingSaturated(Self.refillTime)
        let protection = settings.startupProtection
        protectionEnd = protection > .zero ? now.addingSaturated(protection) : nil
    }

    // MARK: The decision

    /// Why the reader does not get the list; nil if it does. The first case that fits applies.
    static func cause(in phase: Phase, _ list: List, for reader: Query.Reader) -> WithheldLists
        .Cause?
    {
        switch (phase, list, reader) {
        // A client must be able to find another node, and a provider to learn that it is unknown.
        case (.serving, _, _), (_, .nodes, _), (_, _, .provider): nil
        case (.protected, _, _): .protection
        case (.refusedBySeeds, _, _): .refusedBySeeds
        case (.refilling, .short(isEmpty: false), .resolver): nil
        case (.refilling, .short, _): .shortApp
        case (.refilling, .other, .consumerWithEarlierList): .earlierList
        case (.refilling, .other, _): nil
        }
    }

    @inline(__always)
    func withholding(_ list: @autoclosure () -> List, from reader: Query.Reader, at now: Instant)
        -> WithheldLists?
    {
        guard isRefilling, let cause = Self.cause(in: phase, list(), for: reader) else {
            return nil
        }
        let end = protectionEnd ?? refillEnd
        return WithheldLists(cause: cause, remaining: isCopying ? nil : end.map { $0 - now })
    }

    /// False if the reader gets every list, so that a poll of many apps need not look at each.
    @inline(__always)
    func mayWithhold(from reader: Query.Reader) -> Bool {
        isRefilling
            && (!incompleteApps.isEmpty || Self.cause(in: phase, .other, for: reader) != nil)
    }

    func list(of app: AppKey, isEmpty: Bool = false) -> List {
        if app.isOfNodes { return .nodes }
        return incompleteApps.contains(app) ? .short(isEmpty: isEmpty) : .other
    }

    /// `needsAllInstances`: as in `Query`.
    func catalog(needsAllInstances: Bool, needsAllApps: Bool = false) -> List {
        let isShort =
            needsAllInstances ? !incompleteApps.isEmpty : needsAllApps && incompleteApps.lacksApp
        return isShort ? .short(isEmpty: false) : .other
    }

    /// The most that any client is denied.
    func report(at now: Instant) -> WithheldLists? {
        let reader: Query.Reader = hasMetEarlierList ? .consumerWithEarlierList : .consumer
        var report = withholding(catalog(needsAllInstances: true), from: reader, at: now)
        if report?.cause == .shortApp { report?.apps = incompleteApps.examples }
        return report
    }

    // MARK: What a client shows

    /// `known`: the timestamp of the client's list. A client that has the `present` list loses
    /// nothing by a later one.
    @inline(__always)
    mutating func reader(with known: Int64, present: Int64, at now: Moment) -> Query.Reader {
        // A list with an instance has the time of a write.
        guard isRefilling, known > TimeSpan.day.nanoseconds, LatestTimestamp.hasContent(known),
            LatestTimestamp.differ(known, present)
        else { return .consumer }
        let isEarlier = LatestTimestamp.isEarlier(known, than: start(at: now).nanoseconds)
        return reader(hasEarlierList: isEarlier)
    }

    /// The clock may have been corrected since.
    func start(at now: Moment) -> WallTime { now.wall - (now.monotonic - began) }

    /// A client that asks for changes has a list.
    mutating func reader(askingForChanges client: UInt64) -> Query.Reader {
        noteRead(by: client, isWhole: false)
        return reader(hasEarlierList: isRefilling && hasReadWhole[client] != true)
    }

    mutating func noteRead(by client: UInt64, isWhole: Bool) {
        guard isRefilling, hasReadWhole.count < Self.clientsMax else { return }
        hasReadWhole[client] = hasReadWhole[client] ?? isWhole
    }

    private mutating func reader(hasEarlierList: Bool) -> Query.Reader {
        hasMetEarlierList = hasMetEarlierList || hasEarlierList
        return hasEarlierList ? .consumerWithEarlierList : .consumer
    }

    // MARK: The state

    @inline(__always)
    var isRefilling: Bool { refillEnd != nil || isProtected || isCopying }
    @inline(__always)
    var isProtected: Bool { protectionEnd != nil }
    @inline(__always)
    var isCopying: Bool { copyEnd != nil }

    @inline(__always)
    var phase: Phase {
        if !isRefilling { return .serving }
        return isProtected ? .protected : isRefusedBySeeds ? .refusedBySeeds : .refilling
    }

    /// No other deadline ends during a copy.
    @inline(__always)
    var nextDue: Instant? { copyEnd ?? earlier(refillEnd, protectionEnd) }

    /// Whether the node knows all instances, so that its store and its backups are complete. The
    /// providers of a node with a very short lease are back before the refilling ends.
    func holdsAll(at now: Instant) -> Bool {
        !isCopying && refillEnd.map { $0 - now <= Self.refillTime - lease } != false
    }

    mutating func take(_ transition: Transition, in step: inout Step) {
        guard isRefilling || !isFilled else { return }
        let wasProtected = isProtected
        switch transition {
        case .portOpens(let time): refillEnd = time.addingSaturated(Self.refillTime)
        case .copying(let end):
            guard isRefilling || hasBegunCopy else { return }
            (copyEnd, hasBegunCopy) = (end, hasBegunCopy || end != nil)
        case .filled: (refillEnd, protectionEnd, copyEnd, isFilled) = (nil, nil, nil, true)
        case .copiedFromOtherZone: (protectionEnd, copyEnd, hasBegunCopy) = (nil, nil, false)
        case .refusedBySeeds(let isRefused): isRefusedBySeeds = isRefused
        case .timePassed:
            guard nextDue ?? .max <= step.now else { return }
            copyEnd = nil
            if refillEnd ?? .max <= step.now { refillEnd = nil }
            if protectionEnd ?? .max <= step.now { protectionEnd = nil }
        }
        if wasProtected, !isProtected { step.log(.startupProtectionEnded) }
        if !isRefilling {
            (incompleteApps, hasReadWhole, hasMetEarlierList) = (IncompleteApps(), [:], false)
        }
    }
}
