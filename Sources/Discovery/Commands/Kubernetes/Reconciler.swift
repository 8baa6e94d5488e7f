internal import DiscoveryCore

/// Works out the writes that bring the registry to a list of slices, and to the events behind it.
/// Pure: times are monotonic nanoseconds. An event costs the size of its slice.
struct Reconciler {
    struct Write {
        let key: Pod.Key
        /// Nil for a cancel.
        let pod: Pod?
    }

    /// A pod that is in no slice any more.
    private struct Departure {
        var due: Int64
        let wasUp: Bool
        /// False if the list lacks the pod.
        let isByEvent: Bool
    }

    /// A pod that moves to another slice may leave its old one first.
    static let grace = 500 * Duration.millisecond

    /// Nil if any number of pods may go.
    private var cancelGuard: MassCancelGuard?
    private var slices: [String: [Pod.Key]] = [:]
    private var members: [Pod.Key: [EndpointSlice.Member]] = [:]
    private var changed: Set<Pod.Key> = []
    private var departures: [Pod.Key: Departure] = [:]
    /// What the node in use has.
    private var registered: [Pod.Key: Pod] = [:]
    /// Another node may hold a later write of these, which would win at a healing. So they
    /// are written even if the node in use is right.
    private var disputed: Set<Pod.Key> = []
    /// The disputed pods that were up at the node used before. A node that has lost them does not
    /// exempt them from the guard.
    private var upElsewhere: Set<Pod.Key> = []
    private var hasListed = false
    /// Whether a list has been compared with that of a node.
    private var hasCompared = false
    /// False in a round whose node gives no lists. `registered` is then what was last known.
    private(set) var knowsRegistry = false
    /// The digest of `registered`; see `Imports.digest`.
    private(set) var digest: UInt64 = 0
    /// The pods that stay registered because too many have gone at once.
    private(set) var spared: Set<Pod.Key> = []
    /// The pods whose last write a node has refused.
    private(set) var refused: Set<Pod.Key> = []

    init(allowsMassCancel: Bool) { cancelGuard = allowsMassCancel ? nil : MassCancelGuard() }

    var podCount: Int { members.count }
    var nextDue: Int64? { departures.values.lazy.map(\.due).min() }

    /// Forgets all slices, so that only a new list can lead to a write.
    mutating func endRound() { (slices, members, changed, departures) = ([:], [:], [], [:]) }

    /// `held`: what the node in use has now. Nil if it gives no lists: it may have everything or
    /// nothing, so it is sent every pod, and only events lead to cancels.
    mutating func beginRound(from held: [Pod.Key: Pod]?) {
        knowsRegistry = held != nil
        guard let held else { return disputed.formUnion(registered.keys) }
        for key in [registered.keys, held.keys].joined()
        where hasListed && registered[key] != held[key] {
            disputed.insert(key)
            if registered[key]?.status == .up { upElsewhere.insert(key) }
        }
        (registered, digest) = (held, held.reduce(0) { $0 ^ $1.value.digest(as: $1.key) })
    }

    /// A deleted slice is one without members.
    mutating func apply(_ slice: EndpointSlice, at now: Int64) {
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
            spared.remove(key)
            changed.insert(key)
        }
    }

    /// Called after the last page of the list. Only then does the absence of a pod say anything.
    mutating func finishList(at now: Int64) {
        (hasListed, refused) = (true, [])
        guard knowsRegistry else { return }
        for key in disputed.union(registered.keys) where members[key] == nil {
            let wasUp = registered[key]?.status == .up || upElsewhere.contains(key)
            departures[key] = Departure(due: now + Self.grace, wasUp: wasUp, isByEvent: false)
        }
        // Pods that are spared already are judged apart, or every later departure would join them.
        let earlier = exchange(&spared, with: []).intersection(guardedDepartures)
        cancelGuard?.expire(at: now)
        spareAppsThatLoseMost(of: Array(earlier))
        let new = guardedDepartures.filter { !earlier.contains($0) }
        spareIfMostAreGone(new, isUnproven: !hasCompared)
        hasCompared = true
    }

    /// Called when no more events will come. A live pod that left by an event waits for the next
    /// list. The others go now, or an importer whose watches all fail would never cancel.
    mutating func finishWatch() {
        departures = departures.filter { !($1.wasUp && $1.isByEvent) }
        for key in departures.keys { departures[key]?.due = 0 }
    }

    /// Call `note` for each write that a node has answered.
    mutating func takeWrites(at now: Int64) -> [Write] {
        var writes = exchange(&changed, with: []).compactMap { key in
            members[key].map { Write(key: key, pod: Pod(merging: $0)) }
        }
        if nextDue ?? .max <= now {
            cancelGuard?.expire(at: now)
            // `finishList` has judged the other departures.
            let byEvent = guardedDepartures.filter { departures[$0]?.isByEvent == true }
            spareIfMostAreGone(byEvent, isUnproven: false)
            for (key, departure) in departures where departure.due <= now {
                departures[key] = nil
                writes.append(Write(key: key, pod: nil))
                if departure.wasUp, departure.isByEvent, registered[key] != nil {
                    cancelGuard?.noteCancel(of: key.app, at: now)
                }
            }
        }
        refused.subtract(writes.lazy.map(\.key))
        writes.removeAll { $0.pod == registered[$0.key] && !disputed.contains($0.key) }
        disputed.formUnion(writes.lazy.map(\.key))
        return writes
    }

    /// The departures whose cancel would take a pod out of traffic.
    private var guardedDepartures: [Pod.Key] {
        departures.compactMap { key, departure in
            departure.wasUp && (registered[key] != nil || upElsewhere.contains(key)) ? key : nil
        }
    }

    private mutating func spareIfMostAreGone(_ gone: [Pod.Key], isUnproven: Bool) {
        let left = members.count - refused.count
        if cancelGuard?.refuses(gone.count, leaving: left, isUnproven: isUnproven) == true {
            spareAppsThatLoseMost(of: gone)
        }
    }

    /// An app that keeps at least half of its pods has no part in a mass cancel.
    private mutating func spareAppsThatLoseMost(of gone: [Pod.Key]) {
        guard !gone.isEmpty, var netLosses = cancelGuard?.cancelsByApp else { return }
        for key in gone { netLosses[key.app, default: 0] += 1 }
        for key in members.keys where !refused.contains(key) { netLosses[key.app]? -= 1 }
        for key in gone where netLosses[key.app, default: 0] > 0 {
            departures[key] = nil
            // A pod that the node lacks is judged anew if a healing brings it back.
            if registered[key] == nil { settle(key) } else { spared.insert(key) }
        }
    }

    private mutating func settle(_ key: Pod.Key) {
        disputed.remove(key)
        upElsewhere.remove(key)
    }

    /// Returns the write that is to follow a refused update: the new status with the registered
    /// addresses. Without it a pod that is not ready would stay up.
    mutating func note(_ write: Write, isDone: Bool) -> Write? {
        settle(write.key)
        guard isDone else {
            refused.insert(write.key)
            guard let wanted = write.pod, let old = registered[write.key] else { return nil }
            let fallback = old.withStatus(of: wanted)
            if fallback == old || fallback == wanted { return nil }
            disputed.insert(write.key)
            return Write(key: write.key, pod: fallback)
        }
        for case let pod? in [registered[write.key], write.pod] {
            digest ^= pod.digest(as: write.key)
        }
        registered[write.key] = write.pod
        return nil
    }
}

/// Takes it for a mistake if more pods vanish than are left, without having terminated first.
private struct MassCancelGuard {
    /// Fewer may go in any case, or the only Service could not be deleted.
    private static let countMin = 10
    /// Labels are lost one Service after the other.
    private static let window = Duration.minute

    /// The cancels in the window.
    private var recent: ArraySlice<(app: String, time: Int64)> = []

    var cancelsByApp: [String: Int] { recent.reduce(into: [:]) { $0[$1.app, default: 0] += 1 } }

    mutating func noteCancel(of app: String, at now: Int64) { recent.append((app, now)) }

    mutating func expire(at now: Int64) { recent = recent.drop { $0.time < now - Self.window } }

    /// `isUnproven`: the list may be of the wrong cluster, so small numbers count too.
    func refuses(_ count: Int, leaving left: Int, isUnproven: Bool) -> Bool {
        count + recent.count > left && (isUnproven || count + recent.count >= Self.countMin)
    }
}
