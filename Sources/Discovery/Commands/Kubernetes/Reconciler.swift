internal import DiscoveryCore

/// Works out the writes that bring the registry to a list of slices, and to the events behind it.
/// The reconciler does no I/O. An event costs the size of its slice.
///
/// Kubernetes is the authority: a pod that is in no slice is deregistered, however many are.
struct Reconciler {
    /// A pod that is in no slice any more.
    private struct Departure {
        var due: Instant
        /// Whether an event has removed the pod while it was up.
        let mayBeMoving: Bool
    }

    /// A pod that moves to another slice may leave its old one first.
    static let grace = 500 * TimeSpan.millisecond
    /// Bounds memory while no write is answered. A comparison finds the pods that are forgotten.
    private static let orphansMax = 10_000

    /// False until a labelled Service has been seen, because the importer may be looking at the
    /// wrong cluster or namespace.
    private var mayRemove: Bool
    private var slices: [String: [Pod.Key]] = [:]
    private var members: [Pod.Key: [EndpointSlice.Member]] = [:]
    private var changed: Set<Pod.Key> = []
    private var departures: [Pod.Key: Departure] = [:]
    /// What the node in use has.
    private var registered: [Pod.Key: Pod] = [:]
    /// The pods with a write that is unanswered, or that only another node may have. Such a write
    /// would win at the end of a partition, so these pods are written even if the node is right.
    private var disputed: Set<Pod.Key> = []
    private var hasEverListed = false
    private var isListComplete = false
    /// False in a round whose node gives no lists. `registered` is then what was last known.
    private(set) var knowsRegistry = false
    /// The digest of `registered`; see `Imports.digest`.
    private(set) var digest: UInt64 = 0
    /// The pods whose last write a node has refused.
    private(set) var refused: Set<Pod.Key> = []
    private(set) var conflicts = WriteConflicts()

    init(allowsMassCancel: Bool) { mayRemove = allowsMassCancel }

    var podCount: Int { members.count }
    /// The pods that stay registered because no labelled Service has been seen.
    var keptCount: Int { mayRemove || !isListComplete ? 0 : registered.count }
    var nextDue: Instant? { departures.values.lazy.map(\.due).min() }

    /// Forgets all slices, so that only a new list can lead to a write.
    mutating func endRound() {
        (slices, members, changed, departures, isListComplete) = ([:], [:], [], [:], false)
    }

    /// `held`: what the node in use has now. Nil if it gives no lists: it may have everything or
    /// nothing, so every pod is written.
    mutating func beginRound(from held: [Pod.Key: Pod]?) {
        knowsRegistry = held != nil
        guard let held else { return disputed.formUnion(registered.keys) }
        if hasEverListed {
            let differing = Set([registered.keys, held.keys].joined())
                .filter { registered[$0] != held[$0] }
            conflicts.note(differing.subtracting(disputed))
            disputed.formUnion(differing)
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
            conflicts.forget(key)
            guard rest.isEmpty else { continue }
            departures[key] = Departure(
                due: now + Self.grace, mayBeMoving: all.contains(where: \.isUp))
        }
        for (key, member) in slice.members {
            slices[slice.name, default: []].append(key)
            members[key, default: []].append(member)
            departures[key] = nil
            changed.insert(key)
        }
        if !exchange(&mayRemove, with: true), isListComplete { removeUnlisted(at: now) }
    }

    /// Called after the last page of the list. Only then does the absence of a pod say anything.
    mutating func finishList(at now: Instant) {
        (hasEverListed, isListComplete, refused) = (true, true, [])
        disputed.subtract(disputed.filter(isOrphan).dropFirst(Self.orphansMax))
        if mayRemove { removeUnlisted(at: now) }
    }

    private mutating func removeUnlisted(at now: Instant) {
        for key in disputed.union(registered.keys) where members[key] == nil {
            departures[key] = Departure(due: now + Self.grace, mayBeMoving: false)
        }
    }

    /// Called when no more events will come. A pod that may be moving waits for the next list. The
    /// others go now, or an importer whose watches all fail would never deregister a pod.
    mutating func finishWatch() {
        departures = departures.filter { !$1.mayBeMoving }
        for key in departures.keys { departures[key]?.due = Instant(0) }
    }

    /// Call `note` for each write that a node has answered, and then this again until it gives
    /// none. Registrations come first, so that no app is empty in between.
    mutating func takeWrites(at now: Instant) -> [PodWrite] {
        let registrations = begin(
            exchange(&changed, with: []).compactMap { key in
                members[key].map { .register(key, Pod(merging: $0)) }
            })
        guard registrations.isEmpty, nextDue ?? .max <= now else { return registrations }
        let due = departures.filter { $1.due <= now }.keys
        for key in due { departures[key] = nil }
        return begin(due.map(PodWrite.cancel))
    }

    /// Brings another node, which has `held`, to the listed pods of the node in use.
    func backfill(for held: [Pod.Key: Pod]) -> [PodWrite] {
        let registrations: [PodWrite] = members.compactMap { key, all in
            guard var pod = registered[key] else { return nil }
            if refused.contains(key) { pod = pod.withStatus(of: Pod(merging: all)) }
            return pod == held[key] ? nil : .register(key, pod)
        }
        return registrations + (mayRemove ? held.keys.filter(isOrphan).map(PodWrite.cancel) : [])
    }

    /// An orphan is in no slice and not at the node in use, but may be at another node.
    private func isOrphan(_ key: Pod.Key) -> Bool { members[key] == nil && registered[key] == nil }

    /// Returns the writes that have to be sent.
    private mutating func begin(_ writes: [PodWrite]) -> [PodWrite] {
        refused.subtract(writes.lazy.map(\.key))
        let needed = writes.filter { $0.result != registered[$0.key] || disputed.contains($0.key) }
        disputed.formUnion(needed.lazy.map(\.key))
        return needed
    }

    /// Returns the write that is to follow a refused registration.
    mutating func note(_ write: PodWrite, isDone: Bool) -> PodWrite? {
        disputed.remove(write.key)
        guard isDone else {
            refused.insert(write.key)
            guard case .register(let key, let sent) = write,
                let fallback = attempts(for: key).drop(while: { $0 != sent }).dropFirst().first,
                fallback != registered[key]
            else { return nil }
            disputed.insert(key)
            return .register(key, fallback)
        }
        for case let pod? in [registered[write.key], write.result] {
            digest ^= pod.digest(as: write.key)
        }
        registered[write.key] = write.result
        return nil
    }

    /// The distinct forms in which a pod is offered to a node, the best first. The registered
    /// addresses let the status follow the pod. The compact form is only for a pod that would
    /// otherwise get no traffic, because consumers may rely on the schemes that it lacks.
    private func attempts(for key: Pod.Key) -> [Pod] {
        guard let all = members[key] else { return [] }
        let wanted = Pod(merging: all)
        let kept = registered[key]?.withStatus(of: wanted)
        let compact = kept?.status == wanted.status ? nil : Pod(merging: all, isCompact: true)
        return [wanted] + [compact, kept].compactMap(\.self).filter { $0 != wanted }
    }
}
