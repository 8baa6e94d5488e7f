internal import DiscoveryCore

/// Works out the writes that bring the registry to a list of slices, and to the events behind it.
/// Pure: times are monotonic nanoseconds. An event costs the size of its slice.
struct Reconciler {
    struct Write {
        let key: Pod.Key
        /// Nil for a cancel. Of a spared pod only the mark is written.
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
    /// The pods with a write that is unanswered, or that only another node may have. Such a write
    /// would win at a healing, so these pods are written even if the node in use is right.
    private var disputed: Set<Pod.Key> = []
    /// The disputed pods that were up at the node used before. A node that has lost them does not
    /// exempt them from the guard.
    private var upElsewhere: Set<Pod.Key> = []
    private var hasListed = false
    /// Whether a list has been compared with that of a node.
    private var hasCompared = false
    private var isComparisonDue = false
    /// False in a round whose node gives no lists. `registered` is then what was last known.
    private(set) var knowsRegistry = false
    /// The digest of `registered`; see `Imports.digest`.
    private(set) var digest: UInt64 = 0
    /// The pods that stay registered because too many have gone at once.
    private(set) var spared: Set<Pod.Key> = []
    /// For each app with spared pods, how many pods it had.
    private var formerSizes: [String: Int] = [:]
    /// Whether such an app has gained a pod since the list. Only a list releases spared pods.
    private(set) var mayRelease = false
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
            if registered[key]?.isGuarded == true { upElsewhere.insert(key) }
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
            let isGained = spared.remove(key) != nil || registered[key] == nil
            if isGained, formerSizes[key.app] != nil { mayRelease = true }
            changed.insert(key)
        }
    }

    /// Called after the last page of the list. Only then does the absence of a pod say anything.
    mutating func finishList(at now: Int64) {
        (hasListed, refused, isComparisonDue, mayRelease) = (true, [], knowsRegistry, false)
        guard knowsRegistry else { return }
        for key in disputed.union(registered.keys) where members[key] == nil {
            let wasUp = registered[key]?.isGuarded == true || upElsewhere.contains(key)
            departures[key] = Departure(due: now + Self.grace, wasUp: wasUp, isByEvent: false)
        }
    }

    /// Called when no more events will come. A live pod that left by an event waits for the next
    /// list. The others go now, or an importer whose watches all fail would never cancel.
    mutating func finishWatch() {
        departures = departures.filter { !($1.wasUp && $1.isByEvent) }
        for key in departures.keys { departures[key]?.due = 0 }
    }

    /// Call `note` for each write that a node has answered, and then this again until it gives
    /// none. Registers come first, because the guard must know which of them the nodes refuse.
    mutating func takeWrites(at now: Int64) -> [Write] {
        let registers = begin(
            exchange(&changed, with: []).compactMap { key in
                members[key].map { Write(key: key, pod: Pod(merging: $0)) }
            })
        if !registers.isEmpty { return registers }
        cancelGuard?.expire(at: now)
        var writes = exchange(&isComparisonDue, with: false) ? judgeList() : []
        guard nextDue ?? .max <= now else { return begin(writes) }
        let byEvent = guardedDepartures.filter { departures[$0]?.isByEvent == true }
        writes += spareIfMostAreGone(byEvent, isUnproven: false)
        for (key, departure) in departures where departure.due <= now {
            departures[key] = nil
            writes.append(Write(key: key, pod: nil))
            if departure.wasUp, departure.isByEvent, registered[key] != nil {
                cancelGuard?.noteCancel(of: key.app, at: now)
            }
        }
        return begin(writes)
    }

    /// Returns the writes that have to be sent.
    private mutating func begin(_ writes: [Write]) -> [Write] {
        refused.subtract(writes.lazy.map(\.key))
        for write in writes { cancelGuard?.note(write.pod, as: write.key) }
        let needed = writes.filter { $0.pod != registered[$0.key] || disputed.contains($0.key) }
        disputed.formUnion(needed.lazy.map(\.key))
        return needed
    }

    /// The departures whose cancel would take a pod out of traffic.
    private var guardedDepartures: [Pod.Key] {
        departures.compactMap { key, departure in
            departure.wasUp && (registered[key] != nil || upElsewhere.contains(key)) ? key : nil
        }
    }

    /// Pods that are spared already are judged apart, or every later departure would join them.
    private mutating func judgeList() -> [Write] {
        let (before, known) = (exchange(&spared, with: []), exchange(&formerSizes, with: [:]))
        let isFirst = !exchange(&hasCompared, with: true)
        var gone = guardedDepartures.filter { cancelGuard?.hasTakenOut($0) == false }
        let marks = gone.compactMap { key in registered[key]?.formerAppSize.map { (key.app, $0) } }
        let sizes = known.merging(marks, uniquingKeysWith: max)
        let newCount = gone.partition { key in
            // The last importer may have ended before it had marked all pods of an app.
            isFirst
                ? sizes[key.app] != nil : before.contains(key) || registered[key]?.isSpared == true
        }
        return spare(Array(gone[newCount...]), inAppsUnderHalfOf: sizes)
            + spareIfMostAreGone(Array(gone[..<newCount]), isUnproven: isFirst)
    }

    private mutating func spareIfMostAreGone(_ gone: [Pod.Key], isUnproven: Bool) -> [Write] {
        guard !gone.isEmpty, let cancelGuard else { return [] }
        let left = members.count - refused.count { members[$0] != nil && registered[$0] == nil }
        if !cancelGuard.refuses(gone.count, leaving: left, isUnproven: isUnproven) { return [] }
        var sizes = cancelGuard.cancelsByApp
        for key in gone + members.keys { sizes[key.app, default: 0] += 1 }
        return spare(gone, inAppsUnderHalfOf: sizes)
    }

    /// An app that has at least half of its former size has no part in a mass cancel. Returns the
    /// writes that mark the spared pods.
    private mutating func spare(_ gone: [Pod.Key], inAppsUnderHalfOf sizes: [String: Int])
        -> [Write]
    {
        if gone.isEmpty { return [] }
        let left = Dictionary(members.keys.lazy.map { ($0.app, 1) }, uniquingKeysWith: +)
        var marks: [Write] = []
        for key in gone {
            guard let size = sizes[key.app], 2 * left[key.app, default: 0] < size else { continue }
            departures[key] = nil
            settle(key)
            // A pod that the node lacks is judged anew if a healing brings it back.
            guard var pod = registered[key] else { continue }
            pod.formerAppSize = size
            formerSizes[key.app] = max(size, formerSizes[key.app] ?? 0)
            spared.insert(key)
            marks.append(Write(key: key, pod: pod))
        }
        return marks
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
