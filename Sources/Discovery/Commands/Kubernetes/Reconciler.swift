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
    private var hasListed = false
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

    /// `held`: what the node in use has now.
    mutating func beginRound(from held: [Pod.Key: Pod]) {
        for key in [registered.keys, held.keys].joined()
        where hasListed && registered[key] != held[key] {
            disputed.insert(key)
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
        for key in disputed.union(registered.keys) where members[key] == nil {
            departures[key] = Departure(
                due: now + Self.grace, wasUp: registered[key]?.status == .up, isByEvent: false)
        }
        let isUnproven = !hasListed || !spared.isEmpty
        (hasListed, spared, refused) = (true, [], [])
        spareIfMostAreGone(isUnproven: isUnproven, at: now)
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
            spareIfMostAreGone(isUnproven: false, at: now)
            for (key, departure) in departures where departure.due <= now {
                departures[key] = nil
                writes.append(Write(key: key, pod: nil))
                if departure.wasUp, departure.isByEvent, registered[key] != nil {
                    cancelGuard?.noteCancel(at: now)
                }
            }
        }
        refused.subtract(writes.lazy.map(\.key))
        writes.removeAll { $0.pod == registered[$0.key] && !disputed.contains($0.key) }
        disputed.formUnion(writes.lazy.map(\.key))
        return writes
    }

    private mutating func spareIfMostAreGone(isUnproven: Bool, at now: Int64) {
        let gone = departures.filter { $1.wasUp && registered[$0] != nil }.keys
        let left = members.count - refused.count
        guard
            cancelGuard?.refuses(gone.count, leaving: left, isUnproven: isUnproven, at: now) == true
        else { return }
        for key in gone { departures[key] = nil }
        spared.formUnion(gone)
    }

    mutating func note(_ write: Write, isDone: Bool) {
        disputed.remove(write.key)
        guard isDone else {
            refused.insert(write.key)
            return
        }
        for case let pod? in [registered[write.key], write.pod] {
            digest ^= pod.digest(as: write.key)
        }
        registered[write.key] = write.pod
    }
}

/// Takes it for a mistake if more pods vanish than are left, without having terminated first.
private struct MassCancelGuard {
    /// Fewer may go in any case, or the only Service could not be deleted.
    private static let countMin = 10
    /// Labels are lost one Service after the other.
    private static let window = Duration.minute

    /// The times of the cancels in the window.
    private var recent: ArraySlice<Int64> = []

    mutating func noteCancel(at now: Int64) { recent.append(now) }

    /// `isUnproven`: the list may be of the wrong cluster, so small numbers count too.
    mutating func refuses(_ count: Int, leaving left: Int, isUnproven: Bool, at now: Int64) -> Bool
    {
        recent = recent.drop { $0 < now - Self.window }
        return count + recent.count > left && (isUnproven || count + recent.count >= Self.countMin)
    }
}
