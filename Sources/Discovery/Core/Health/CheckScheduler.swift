/// Makes the checks that instances declare, and decides what their results mean.
///
/// The scheduler changes no instance. It queues `Action`s, which its owner carries out after each
/// call. Its other files have one subject each: `Owners` who checks what, `Runs` the timers,
/// `Evidence` what is replicated, `Suspicions` and `Inquiries` how silence is confirmed, `Doubt`
/// and `Silence` what follows from it, `Changes` what other checks keep, and `Ports` the implicit
/// check.
struct CheckScheduler {
    enum Action {
        /// Consumers are to see this. `health`: nil if the checks pass.
        case show(Slot, Health?, isHidden: Bool)
        /// The record of the instance has changed, although its version has not.
        case persist(Slot)
        case replicate(Slot)
        /// Peers may have missed the last heartbeat.
        case replicateHeartbeat(Slot)
        /// The instance is to be cancelled. The scheduler has forgotten it already.
        case remove(Slot, because: String)
        /// A check of a machine has been silent since then, to most nodes of its zone.
        case reviewMachine(Slot, silentSince: WallTime)
    }

    let id: NodeID
    /// host:port of this node; empty until it listens.
    private(set) var address = ""
    private(set) var origin: [UInt8] = []
    let hash: ByteHash
    /// How long silence has to last before it removes an instance.
    let ceiling: Int64
    /// Nil: only TTL checks are made.
    private(set) var rule: CheckRule?
    /// Nil: no implicit checks are made.
    private(set) var probeRule: ProbeRule?
    private var actions = Queue<Action>()

    var table: CheckTable
    var runs: ProbeScheduler<Run>
    var roster: Roster
    /// When the roster is reviewed next.
    var nextReview = Instant.min
    /// By the index in `table`. Sorted where its order would matter.
    var suspicions: [Int: Suspicion] = [:]
    /// Of the peers for which inquiries wait or are under way.
    var inquiries: [InquiryQueue] = []
    /// The indices of the hidden instances, by `Silence.hiddenAt`. Sorted where its order would
    /// matter.
    var hidden: [UInt64: [Int]] = [:]
    var doubt = Doubt()
    /// The instances that have just failed the checks of this node.
    var newlyFailed: [Slot] = []

    init(id: NodeID, settings: NodeSettings, hashSeed: UInt64, now: Instant) {
        (self.id, hash, ceiling) = (id, ByteHash(seed: hashSeed), settings.protectionCeiling)
        table = CheckTable(now: now)
        runs = ProbeScheduler(.checks(socketsMax: settings.checkSocketsMax))
        roster = Roster(now: now)
    }

    mutating func announce(_ address: String) {
        (self.address, origin) = (address, Array(address.utf8))
    }
    mutating func allowChecks(_ rule: @escaping CheckRule) { self.rule = rule }
    mutating func allowProbes(_ rule: @escaping ProbeRule) { probeRule = rule }

    mutating func request(_ action: Action) { actions.append(action) }

    @inline(__always)
    mutating func nextAction() -> Action? { actions.isEmpty ? nil : actions.popFirst() }

    mutating func takeNewlyFailed() -> [Slot] { exchange(&newlyFailed, with: []) }

    // MARK: Reading

    @inline(__always)
    var isEmpty: Bool { table.isEmpty }
    @inline(__always)
    var hasSuspicions: Bool { !suspicions.isEmpty }
    var hasDeclaredChecks: Bool { table.declaredCount > 0 }
    var hasCritical: Bool { table.criticalCount > 0 }
    /// Equal at nodes that hold the same evidence.
    var digest: UInt64 { table.digest }
    var byteCount: Int { table.byteCount + suspicions.count * 800 }
    var declaredBytes: Int { table.declaredBytes }
    /// The next timer or review. Leaves out `nextCount`, which can be due without any check.
    var nextDue: Instant? { earlier(earlier(nextReview, table.nextDue), runs.nextDue()) }
    @inline(__always)
    var nextCount: Instant? { doubt.nextDue }
    /// What records need of the checks.
    var entries: CheckTable { table }

    var slots: [Slot] { table.entries.compactMap { $0?.slot } }
    var hiddenKeys: [InstanceKey] { hidden.values.joined().sorted().map { table[$0].key } }

    func isChecked(_ slot: Slot) -> Bool { table.index(of: slot) != nil }

    func source(of slot: Slot) -> Source { table.entry(of: slot)?.source ?? .unknown }

    /// `crashed`: these count as critical, whatever their checks say.
    func report(crashed: [Slot], permanent: Int) -> HealthReport {
        let states = crashed.compactMap { table.entry(of: $0)?.state }
        return HealthReport(
            critical: crashed.count + table.criticalCount - states.count { $0 == .critical },
            warning: table.warningCount - states.count { $0 == .warning }, permanent: permanent,
            hidden: hidden.values.reduce(0) { $0 + $1.count }, suspected: suspicions.count,
            ownedChecks: table.ownedCount, waitingChecks: runs.count,
            isInDoubt: doubt.isOn && !isEmpty)
    }

    // MARK: Instances

    /// Rejects a client's declarations if they are malformed or not allowed. `old`: for a `set`,
    /// which may keep what the instance has.
    func rejection(of declared: Declarations, after old: Declarations? = nil, from source: Source)
        -> Outcome?
    {
        if let problem = declared.problem, problem != old?.problem {
            return .refused(.invalid, problem)
        }
        for check in declared.checks where check.kind != .ttl {
            guard old?.checks.contains(check) != true,
                let obstacle = rule?(check, source.address(at: origin))
            else { continue }
            return .refused(.invalid, "the check \(check.subject) is not allowed: \(obstacle)")
        }
        return nil
    }

    /// Called with each version of an instance. If its checks have changed, `change` comes first.
    /// `isNewProcess`: the version comes from a register of an instance that was there.
    mutating func update(
        _ slot: Slot, _ key: InstanceKey, _ declared: Declarations, _ state: Record.State,
        isNewProcess: Bool, in step: inout Step
    ) {
        if declared.checksToRun.isEmpty { return }
        let now = step.now
        let index =
            table.index(of: slot)
            ?? table.insert(
                CheckedInstance(slot: slot, key: key, checks: declared.checksToRun, at: now))
        table.update(index) {
            ($0.removeAfter, $0.upSince) = (declared.removeAfter, state.upSince)
            $0.firstAddress = state.content.addresses.first ?? []
        }
        takeSource(from: state, for: index)
        assign(index, due: now, at: now)
        if declared.removeAfter != nil ? isNewProcess : table[index].silence?.isHidden == true {
            restartSilence(of: index, in: &step)
        }
        guard isNewProcess else { return }
        table.update(index) { $0.failingSince = now }
        if !table[index].progress.isEmpty, table[index].state != .passing {
            table.start(index, due: now, now: now)
        }
    }

    mutating func forget(_ slot: Slot) {
        guard let index = table.index(of: slot) else { return }
        forgetHidden(index)
        suspicions[index] = nil
        table.remove(index)
    }

    /// Takes what a register has brought besides its content.
    mutating func takeSource(from state: Record.State, for index: Int) {
        table.update(index) { [hash] entry in
            if !state.source.isEmpty {
                (entry.source, entry.headers) = (Source(bytes: state.source), state.checkHeaders)
            }
            entry.locate(hash)
        }
    }
}
