/// Keeps the operator actions for another zone behind the earlier registrations of their apps.
///
/// Actions travel ahead of a backlog. A zone that got a drain of the old instances before the new
/// instances would send all requests to the few that are left. No app waits for another app.
struct ActionGate {
    struct Action {
        /// The key of a drain, of a traffic rule or of an updated instance.
        let key: InstanceKey
        /// As in `Outbox.Write`.
        var waiting: [UInt64]
    }

    /// What is to be queued for the zone now.
    struct Output {
        var prerequisites: [InstanceKey] = []
        var actions: [Action] = []
    }

    /// The actions of one app, and the registrations that they wait for.
    private struct Hold {
        var unsent: ArraySlice<InstanceKey> = []
        /// Sorted where the order would matter.
        var outstanding: Set<InstanceKey> = []
        var actions: [Action] = []
        /// These actions get their own prerequisites next, so a deployment starves no action.
        var later: [Action] = []
        /// Where each key is in `later`. Never walked.
        var positions: [InstanceKey: Int] = [:]
    }

    /// The registrations since one time. Neither table is walked.
    private struct Generation {
        var keys: Set<InstanceKey> = []
        var byApp: [AppKey: [InstanceKey]] = [:]

        mutating func take(_ app: AppKey) -> [InstanceKey] {
            let all = byApp.removeValue(forKey: app) ?? []
            keys.subtract(all)
            return all
        }
    }

    /// An entry may be the last to hold its key.
    static let entryBytes = 160
    /// So many prerequisites of one app are queued at a time. Other apps' prerequisites follow.
    private static let outstandingMax = 512

    /// When the older generation of registrations ended, and the newer one began.
    private(set) var boundary = Instant.min
    private var older = Generation()
    private var newer = Generation()
    /// Sorted where the order would matter.
    private var holds: [AppKey: Hold] = [:]
    /// How many held actions have each key. Never walked.
    private var heldKeys: [InstanceKey: Int] = [:]
    /// The actions and the unsent registrations of all holds.
    private var heldCount = 0

    var registrationCount: Int { older.keys.count + newer.keys.count }
    var actionCount: Int { heldKeys.count }
    var count: Int { registrationCount + heldCount }

    // MARK: Registrations

    /// Beyond `countMax`, the older registrations are forgotten.
    mutating func note(_ key: InstanceKey, countMax: Int, at now: Instant) {
        if registrationCount == 0 { boundary = now }
        if 2 * newer.keys.count >= countMax { forgetOlder(at: now) }
        if newer.keys.insert(key).inserted { newer.byApp[key.app, default: []].append(key) }
    }

    /// Called when the zone has all registrations from before `boundary`.
    mutating func forgetOlder(at now: Instant) {
        (older, newer, boundary) = (newer, Generation(), now)
    }

    // MARK: Actions

    func holds(_ key: InstanceKey) -> Bool { !heldKeys.isEmpty && heldKeys[key] != nil }

    /// Nil if the action has nothing to wait for, or if `countMax` entries are held already.
    mutating func hold(_ action: Action, countMax: Int) -> Output? {
        let app = action.key.app
        if let position = holds[app]?.positions[action.key] {
            holds[app]?.later[position].waiting += action.waiting
            return Output()
        }
        guard heldCount < countMax,
            holds[app] != nil || older.byApp[app] != nil || newer.byApp[app] != nil
        else { return nil }
        let position = holds[app]?.later.count ?? 0
        holds[app, default: Hold()].positions[action.key] = position
        holds[app]?.later.append(action)
        heldKeys[action.key, default: 0] += 1
        heldCount += 1
        var output = Output()
        advance(app, into: &output)
        return output
    }

    /// Called when the zone has these records, or will not get them from the outbox.
    mutating func settle(_ keys: some Sequence<InstanceKey>) -> Output {
        var output = Output()
        for key in keys {
            let app = key.app
            if holds[app]?.outstanding.remove(key) != nil { advance(app, into: &output) }
        }
        return output
    }

    /// The prerequisites that have been queued and are not settled. Walks all holds.
    var outstanding: [InstanceKey] {
        holds.values.flatMap(\.outstanding).sorted { $0.packed.precedes($1.packed) }
    }

    /// All held actions. Walks all holds.
    var actions: [Action] {
        holds.sorted { $0.key.packed.precedes($1.key.packed) }.flatMap { $1.actions + $1.later }
    }

    private mutating func advance(_ app: AppKey, into output: inout Output) {
        guard var hold = holds.removeValue(forKey: app) else { return }
        while hold.unsent.isEmpty, hold.outstanding.isEmpty {
            for action in hold.actions {
                heldKeys[action.key] = heldKeys[action.key].flatMap { $0 > 1 ? $0 - 1 : nil }
            }
            output.actions += hold.actions
            heldCount -= hold.actions.count
            if hold.later.isEmpty { return }
            hold = Hold(unsent: (older.take(app) + newer.take(app))[...], actions: hold.later)
            heldCount += hold.unsent.count
        }
        while hold.outstanding.count < Self.outstandingMax, let key = hold.unsent.popFirst() {
            heldCount -= 1
            if hold.outstanding.insert(key).inserted { output.prerequisites.append(key) }
        }
        holds[app] = hold
    }
}
