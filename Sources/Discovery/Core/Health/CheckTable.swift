/// The instances with checks. Entries have dense indices of their own, so an instance without
/// checks costs nothing here.
///
/// The table changes no instance. It queues `Action`s, which the node carries out.
struct CheckTable {
    enum Action {
        /// The entry has changed in a way that consumers may see. `news`: for the event.
        case show(Slot, news: Health?)
        /// An implicit check has found the port open or closed.
        case note(Finding, Slot)
        /// The record of the instance has changed, although its version has not.
        case persist(Slot)
        case replicate(Slot)
        /// Peers may have missed the last heartbeat.
        case replicateHeartbeat(Slot)
        /// Peers may have missed that the port once accepted.
        case replicatePort(Slot)
        /// The instance is to be deregistered. Its entry is gone already.
        case remove(Slot, because: String)
        /// A check of a machine has timed out since then, at most nodes of its zone.
        case reviewMachine(Slot, timedOutSince: WallTime)
    }

    static let checkBytes = 600

    let hash: ByteHash
    let ownZone: UInt64
    private(set) var zoneResults: ZoneResultLog
    /// host:port of this node; empty until it listens.
    private(set) var origin: [UInt8] = []
    private(set) var entries: [CheckedInstance?] = []
    private var vacant: [Int] = []
    /// No result depends on the order of these tables.
    private var indices: [Slot: Int] = [:]
    /// How many instances are listed although they time out.
    private(set) var keptByApp: [AppKey: Int] = [:]
    /// The same for instances with declared checks.
    private(set) var keptByZone: [UInt64: Int] = [:]
    /// By `Timeout.unlistedAddress`.
    private var unlisted: [UInt64: [Int]] = [:]
    /// The time-outs that failing open lists, or still may.
    private(set) var undecided = BitSet()
    /// The instances that are out, or whose last report is not a pass.
    private(set) var unwell = BitSet()
    private var actions = Queue<Action>()
    /// The instances that have just failed the checks of this node.
    private var newlyFailed: [Slot] = []
    /// The instances whose last report is not a pass.
    var reports = SlotDigests()
    private(set) var warningCount = 0
    private(set) var criticalCount = 0
    /// Checks, not instances. Implicit checks are only in the first.
    private(set) var checkCount = 0
    private(set) var declaredCount = 0
    private(set) var ownCheckCount = 0
    private(set) var overduePortCount = 0
    /// Instances with a TTL check. Without any, no heartbeat is looked up here.
    private(set) var ttlCount = 0
    private var headerBytes = 0

    init(id: NodeID, zone: String, hashSeed: UInt64) {
        (hash, ownZone) = (ByteHash(seed: hashSeed), Roster.zone(zone))
        zoneResults = ZoneResultLog(id: id)
    }

    mutating func announce(_ address: String) { origin = Array(address.utf8) }

    // MARK: Reading

    @inline(__always)
    var isEmpty: Bool { checkCount == 0 }
    var byteCount: Int { checkCount * Self.checkBytes + headerBytes + zoneResults.byteCount }
    /// What counts against the limit for instances. A store of a release without implicit checks
    /// must still fit.
    var declaredBytes: Int { declaredCount * Self.checkBytes + headerBytes }
    var hasUnlisted: Bool { !unlisted.isEmpty }
    var unlistedIndices: [Int] { unlisted.values.joined().sorted() }

    func indices(unlistedAddress endpoint: UInt64) -> [Int] { unlisted[endpoint] ?? [] }

    @inline(__always)
    func index(of slot: Slot) -> Int? { isEmpty ? nil : indices[slot] }

    /// The instances that this node checks, and whose TTL is about to expire. For a caller that
    /// comes once a second, an instance whose TTL has expired is among them every fifth time.
    func slotsAwaitingHeartbeat(among indices: [Int], _ heartbeats: Heartbeats, at now: Instant)
        -> [Slot]
    {
        indices.compactMap { index in
            guard let entry = entries[index], entry.isOwnCheck,
                let left = entry.ttlLeft(heartbeats, at: now)
            else {
                return nil
            }
            if left <= .zero { return left / TimeSpan.second % 5 == 0 ? entry.slot : nil }
            return left < CheckedInstance.queryLead ? entry.slot : nil
        }
    }

    func entry(of slot: Slot) -> CheckedInstance? { index(of: slot).map { self[$0] } }

    subscript(index: Int) -> CheckedInstance {
        guard let entry = entries[index] else { preconditionFailure("the entry is vacant") }
        return entry
    }

    // MARK: Changing

    mutating func insert(_ entry: CheckedInstance) -> Int {
        let index = vacant.popLast() ?? entries.count
        if index == entries.count { entries.append(entry) } else { entries[index] = entry }
        indices[entry.slot] = index
        count(entry, at: index, by: 1)
        return index
    }

    mutating func remove(_ index: Int) {
        count(self[index], at: index, by: -1)
        reports.remove(self[index].slot)
        if self[index].isDown, self[index].zone == ownZone {
            zoneResults.append(self[index].key, isDown: false)
        }
        (indices[self[index].slot], entries[index]) = (nil, nil)
        vacant.append(index)
    }

    /// Changes an entry in a way that consumers do not see.
    mutating func update(_ index: Int, _ change: (inout CheckedInstance) -> Void) {
        guard var entry = entries[index].take() else { preconditionFailure("the entry is vacant") }
        count(entry, at: index, by: -1)
        let before = entry.timeout?.health
        change(&entry)
        if entry.zone == ownZone, before != entry.timeout?.health {
            zoneResults.append(entry.key, isDown: entry.isDown)
        }
        count(entry, at: index, by: 1)
        entries[index] = entry
    }

    /// Changes an entry, and has consumers see the result.
    mutating func show(_ index: Int, in step: inout Step, _ change: (inout CheckedInstance) -> Void)
    {
        let old = self[index]
        update(index, change)
        let entry = self[index]
        if entry.isOwnCheck, entry.hasFailed, !old.hasFailed { newlyFailed.append(entry.slot) }
        request(.show(entry.slot, news: news(from: old, to: entry, in: step)))
        if entry.states == old.states { return }
        let health = entry.health ?? Health(.passing, reason: .none, observer: [], since: .zero)
        step.log(.checksChanged(entry.key, health))
    }

    /// A report has the same version at all nodes, so each node records it. Each node confirms a
    /// time-out by itself, so only the checking node records a time-out, unless it has only adopted
    /// it.
    private func news(from old: CheckedInstance, to new: CheckedInstance, in step: borrowing Step)
        -> Health?
    {
        guard new.state != old.state || (new.probing == .fails && old.probing != .fails) else {
            return nil
        }
        let reason = new.health?.reason ?? .none
        if let report = new.accepted?.health, report != old.accepted?.health {
            return Health(new.state, reason: reason, observer: report.observer, since: report.since)
        }
        guard old.isOwnCheck, old.created != step.now else { return nil }
        return Health(
            new.state, reason: reason, observer: new.shownHealth?.observer ?? origin,
            since: step.version)
    }

    /// Takes what a registration has brought besides its content.
    mutating func takeSource(from state: Record.State, for index: Int) {
        update(index) { [hash] entry in
            if !state.source.isEmpty {
                (entry.source, entry.headers) = (Source(bytes: state.source), state.checkHeaders)
            }
            entry.locate(hash)
        }
    }

    private mutating func count(_ entry: CheckedInstance, at index: Int, by sign: Int) {
        let declared = entry.isImplicit ? 0 : sign * entry.checks.count
        checkCount += sign * entry.checks.count
        declaredCount += declared
        if entry.isOwnCheck { ownCheckCount += declared }
        if entry.port != nil { overduePortCount += sign }
        if entry.hasTTL { ttlCount += sign }
        headerBytes += sign * entry.headers.byteCount
        if entry.state == .warning { warningCount += sign }
        if entry.state == .critical { criticalCount += sign }
        unwell[index] = sign > 0 && (entry.latestState != .passing || entry.isOut)
        guard let timeout = entry.timeout else { return }
        undecided[index] = sign > 0 && (!entry.isOut || entry.isImplicit || timeout.isOfMass)
        if !entry.isOut, !entry.isImplicit { keptByZone.add(sign, to: entry.zone) }
        if entry.state != .critical, !entry.key.isOfMachine {
            keptByApp.add(sign, to: entry.key.app)
        }
        guard let endpoint = timeout.unlistedAddress else { return }
        if sign > 0 { return unlisted[endpoint, default: []].append(index) }
        unlisted[endpoint]?.removeAll { $0 == index }
        if unlisted[endpoint]?.isEmpty == true { unlisted[endpoint] = nil }
    }

    // MARK: Output

    mutating func request(_ action: Action) { actions.append(action) }

    @inline(__always)
    var hasActions: Bool { !actions.isEmpty }

    mutating func nextAction() -> Action? { actions.popFirst() }

    mutating func takeNewlyFailed() -> [Slot] { exchange(&newlyFailed, with: []) }
}
