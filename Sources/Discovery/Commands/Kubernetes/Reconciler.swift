internal import DiscoveryCore

/// Works out the writes that bring the registry to a list of slices, and to the events behind it.
/// It is pure. An event costs the size of its slice.
struct Reconciler {
    /// A pod that is in no slice any more.
    private struct Departure {
        var due: Instant
        let wasUp: Bool
        /// False if the list lacks the pod.
        let isByEvent: Bool
    }

    /// A pod that moves to another slice may leave its old one first.
    static let grace = 500 * TimeSpan.millisecond
    /// Bounds memory while no write is answered. A comparison finds the pods that are forgotten.
    private static let straysMax = 10_000

    /// Nil if any number of pods may go.
    private(set) var cancelGuard: MassCancelGuard?
    private var slices: [String: [Pod.Key]] = [:]
    private var members: [Pod.Key: [EndpointSlice.Member]] = [:]
    private var changed: Set<Pod.Key> = []
    private var departures: [Pod.Key: Departure] = [:]
    /// What the node in use has.
    private var registered: [Pod.Key: Pod] = [:]
    /// The pods with a write that is unanswered, or that only another node may have. Such a write
    /// would win at a healing, so these pods are written even if the node in use is right.
    private var disputed: Set<Pod.Key> = []
    /// The disputed pods that were up at the node used before. A node that has lost them does not
    /// exempt them from the guard.
    private var upElsewhere: Set<Pod.Key> = []
    private var hasListed = false
    private var isComparisonDue = false
    /// False in a round whose node gives no lists. `registered` is then what was last known.
    private(set) var knowsRegistry = false
    /// The digest of `registered`; see `Imports.digest`.
    private(set) var digest: UInt64 = 0
    /// The pods whose last write a node has refused.
    private(set) var refused: Set<Pod.Key> = []

    init(allowsMassCancel: Bool) { cancelGuard = allowsMassCancel ? nil : MassCancelGuard() }

    var podCount: Int { members.count }
    var sparedCount: Int { cancelGuard?.spared.count ?? 0 }
    var nextDue: Instant? { departures.values.lazy.map(\.due).min() }

    /// Forgets all slices, so that only a new list can lead to a write.
    mutating func endRound() {
        // The next list must not take a pod that was seen to terminate for one that has vanished.
        for (key, departure) in departures where departure.isByEvent && !departure.wasUp {
            cancelGuard?.note(key, isTakenOut: true)
        }
        let pending = guardedDepartures
        cancelGuard?.carryArrivals(replacing: pending)
        // The other arrivals replace nothing that vanishes in an outage.
        cancelGuard?.forgetArrivals(through: .max)
        (slices, members, changed, departures) = ([:], [:], [], [:])
    }

    /// `held`: what the node in use has now. Nil if it gives no lists: it may have everything or
    /// nothing, so it is sent every pod, and only events lead to cancels.
    mutating func beginRound(from held: [Pod.Key: Pod]?) {
        knowsRegistry = held != nil
        guard let held else { return disputed.formUnion(registered.keys) }
        let known = disputed.union(registered.keys)
        cancelGuard?.beginRound(from: held, known: known)
        for key in [registered.keys, held.keys].joined()
        where hasListed && registered[key] != held[key] {
            disputed.insert(key)
            if registered[key]?.isGuarded == true { upElsewhere.insert(key) }
        }
        (registered, digest) = (held, held.reduce(0) { $0 ^ $1.value.digest(as: $1.key) })
    }

    /// A deleted slice is one without members.
    mutating func apply(_ slice: EndpointSlice, at now: Instant) {
        for key in slices.removeValue(forKey: slice.name) ?? [] {
            guard let all = members[key] else { continue }
            let rest = all.filter { $0.slice != slice.name }
            members[key] = rest.isEmpty ? nil : rest
            changed.insert(key)
            guard rest.isEmpty else { continue }
            departures[key] = Departure(
                due: now + Self.grace, wasUp: all.contains(where: \.isUp), isByEvent: true)
        }
        for (key, member) in slice.members {
            slices[slice.name, default: []].append(key)
            members[key, default: []].append(member)
            departures[key] = nil
            let wasUp = registered[key]?.status == .up || upElsewhere.contains(key)
            cancelGuard?.noteListed(key, isArrival: member.isUp && !wasUp, at: now)
            changed.insert(key)
        }
    }

    /// Called after the last page of the list. Only then does the absence of a pod say anything.
    mutating func finishList(at now: Instant) {
        (hasListed, refused, isComparisonDue) = (true, [], knowsRegistry)
        let census = census(at: now)
        cancelGuard?.finishList(census)
        disputed.subtract(disputedStrays.dropFirst(Self.straysMax))
        guard knowsRegistry else { return }
        for key in disputed.union(registered.keys) where members[key] == nil {
            let wasUp = registered[key]?.isGuarded == true || upElsewhere.contains(key)
            departures[key] = Departure(due: now + Self.grace, wasUp: wasUp, isByEvent: false)
        }
    }

    /// Called when no more events will come. A live pod that left by an event waits for the next
    /// list. The others go now, or an importer whose watches all fail would never cancel.
    mutating func finishWatch() {
        let pending = guardedDeparturesByEvent
        cancelGuard?.carryArrivals(replacing: pending)
        departures = departures.filter { !($1.wasUp && $1.isByEvent) }
        for key in departures.keys { departures[key]?.due = Instant(0) }
    }

    /// Call `note` for each write that a node has answered, and then this again until it gives
    /// none. Registers come first, because the guard must know which of them the nodes refuse.
    mutating func takeWrites(at now: Instant) -> [PodWrite] {
        let registers = begin(
            exchange(&changed, with: []).compactMap { key in
                members[key].map { .register(key, Pod(merging: $0)) }
            })
        if !registers.isEmpty { return registers }
        cancelGuard?.slideWindow(to: now)
        let writes = settleDepartures(at: now)
        // A pending departure may be replaced by a pod that came within a grace before it.
        let earliestDeparture = nextDue.map { $0 - Self.grace } ?? now
        cancelGuard?.forgetArrivals(through: earliestDeparture - Self.grace)
        return begin(writes)
    }

    /// Brings another node, which has `held`, to the listed pods of the node in use.
    mutating func backfill(for held: [Pod.Key: Pod], at now: Instant) -> [PodWrite] {
        let registers: [PodWrite] = members.compactMap { key, all in
            guard var pod = registered[key] else { return nil }
            if refused.contains(key) { pod = pod.withStatus(of: Pod(merging: all)) }
            return pod == held[key] ? nil : .register(key, pod)
        }
        let (strays, census) = (held.keys.filter(isStray), census(at: now))
        let withheld = Set(cancelGuard?.withhold(strays: strays, mayBeMore: true, census) ?? [])
        let gone = strays.filter { key in
            if cancelGuard?.hasTakenOut(key) ?? true { return true }
            // Without a node's list, it is unknown what an earlier importer has spared.
            return knowsRegistry && held[key]?.mark == nil && !withheld.contains(key)
        }
        return registers + gone.map(PodWrite.cancel)
    }

    /// A stray is in no slice and not at the node in use, but may be at another node.
    private func isStray(_ key: Pod.Key) -> Bool { members[key] == nil && registered[key] == nil }

    /// The strays that no node is known to have had up, as after an unanswered register.
    private var disputedStrays: [Pod.Key] {
        disputed.filter { isStray($0) && !upElsewhere.contains($0) }
    }

    /// Returns marks for the departures that the guard calls off, and cancels for those now due.
    private mutating func settleDepartures(at now: Instant) -> [PodWrite] {
        var writes: [PodWrite] = []
        if exchange(&isComparisonDue, with: false) {
            // The arguments read `self`, which the call holds exclusively.
            let (missing, census) = (guardedDepartures, census(at: now))
            writes = follow(cancelGuard?.judge(missingFromList: missing, census))
            let strays = disputedStrays
            for key in cancelGuard?.withhold(strays: strays, mayBeMore: false, census) ?? [] {
                departures[key] = nil
                settle(key)
            }
        }
        guard nextDue ?? .max <= now else { return writes }
        let byEvent = guardedDeparturesByEvent
        if !byEvent.isEmpty {
            let census = census(at: now)
            writes += follow(cancelGuard?.judge(vanished: byEvent, census))
        }
        let due = departures.filter { $1.due <= now }
        for key in due.keys { departures[key] = nil }
        let counted = due.filter {
            $1.wasUp && registered[$0] != nil && registered[$0]?.mark == nil
        }
        cancelGuard?.noteCancels(of: Array(counted.keys), at: now)
        return writes + due.keys.map(PodWrite.cancel)
    }

    /// Returns the writes that have to be sent.
    private mutating func begin(_ writes: [PodWrite]) -> [PodWrite] {
        refused.subtract(writes.lazy.map(\.key))
        for write in writes {
            cancelGuard?.note(write.key, isTakenOut: write.result?.isGuarded != true)
        }
        let needed = writes.filter { $0.result != registered[$0.key] || disputed.contains($0.key) }
        disputed.formUnion(needed.lazy.map(\.key))
        return needed
    }

    /// The departures whose cancel would take a pod out of traffic.
    private var guardedDepartures: [Pod.Key] {
        departures.compactMap { key, departure in
            departure.wasUp && (registered[key] != nil || upElsewhere.contains(key)) ? key : nil
        }
    }

    private var guardedDeparturesByEvent: [Pod.Key] {
        guardedDepartures.filter { departures[$0]?.isByEvent == true }
    }

    private func census(at now: Instant) -> MassCancelGuard.Census {
        .init(
            time: now, listed: members.keys,
            refusedCount: refused.count { members[$0] != nil && registered[$0] == nil },
            registered: registered)
    }

    /// Calls off the departures in the verdict, and returns the writes that mark those pods.
    private mutating func follow(_ verdict: MassCancelGuard.Verdict?) -> [PodWrite] {
        (verdict ?? [:]).compactMap { key, mark in
            departures[key] = nil
            settle(key)
            return registered[key].map { .mark(key, $0, mark) }
        }
    }

    private mutating func settle(_ key: Pod.Key) {
        disputed.remove(key)
        upElsewhere.remove(key)
    }

    /// Returns the write that is to follow a refused update: the new status with the registered
    /// addresses. Without it a pod that is not ready would stay up.
    mutating func note(_ write: PodWrite, isDone: Bool) -> PodWrite? {
        settle(write.key)
        guard isDone else {
            refused.insert(write.key)
            guard case .register(let key, let wanted) = write, let old = registered[key] else {
                return nil
            }
            let fallback = old.withStatus(of: wanted)
            if fallback == old || fallback == wanted { return nil }
            disputed.insert(key)
            return .register(key, fallback)
        }
        for case let pod? in [registered[write.key], write.result] {
            digest ^= pod.digest(as: write.key)
        }
        registered[write.key] = write.result
        return nil
    }
}
