internal import DiscoveryCore

/// Works out the writes that make the registry match a source: first a list of its parts, and then
/// their changes. The reconciler does no I/O. A change costs the size of its part.
struct Reconciler<Claim: InstanceClaim> {
    /// An instance that is in no part any more, and may go.
    private struct Departure {
        var due: Instant
        /// Whether a change has removed the instance while it was up.
        let mayBeMoving: Bool
    }

    /// An instance that moves to another part may leave its old part first.
    static var grace: TimeSpan { 500 * TimeSpan.millisecond }
    /// Bounds memory while no write is answered. A comparison finds the forgotten instances.
    private static var orphansMax: Int { 10_000 }

    /// False until the source has yielded a part, because it may be the wrong source.
    private var mayRemove: Bool
    private var absences: Absences
    private let isInScope: (String) -> Bool
    private var parts: [String: [ImportKey]] = [:]
    private var members: [ImportKey: [(part: String, claim: Claim)]] = [:]
    private var changed: Set<ImportKey> = []
    private var departures: [ImportKey: Departure] = [:]
    /// What the node in use has.
    private var registered: [ImportKey: WantedInstance] = [:]
    /// The instances with a write that is unanswered, or that only another node may have. Such a
    /// write would win at the end of a partition, so these instances are written even if the node
    /// is right.
    private var disputed: Set<ImportKey> = []
    private var hasEverListed = false
    private var isListComplete = false
    /// False in a round whose node gives no lists. `registered` is then what was last known.
    private(set) var knowsRegistry = false
    /// The digest of `registered`; see `Imports.digest`.
    private(set) var digest: UInt64 = 0
    /// The instances whose last write a node has refused.
    private(set) var refused: Set<ImportKey> = []
    private(set) var conflicts = WriteConflicts()

    /// `patience`: see `Absences`. `isInScope`: false for an app that the reconciler leaves alone.
    init(
        allowsMassCancel: Bool, patience: TimeSpan = .zero,
        isInScope: @escaping (String) -> Bool = { _ in true }
    ) {
        (mayRemove, absences) = (allowsMassCancel, Absences(patience: patience))
        self.isInScope = isInScope
    }

    var wantedCount: Int { members.count }
    /// The instances that stay registered although the source does not list them.
    var keptCount: Int {
        isListComplete ? (mayRemove ? absences.missingCount : registered.count) : 0
    }
    var registeredApps: Set<String> { Set(registered.keys.lazy.map(\.app)) }
    var nextDue: Instant? { departures.values.lazy.map(\.due).min() }

    /// Forgets all parts, so that only a new list can lead to a write.
    mutating func endRound() {
        (parts, members, changed, departures, isListComplete) = ([:], [:], [], [:], false)
    }

    /// `held`: what the node in use has now. Nil if it gives no lists: it may have everything or
    /// nothing, so every instance is written.
    mutating func beginRound(from held: [ImportKey: WantedInstance]?) {
        knowsRegistry = held != nil
        guard let held = held?.mapValues(Claim.decidedPart) else {
            return disputed.formUnion(registered.keys)
        }
        if hasEverListed {
            let differing = Set([registered.keys, held.keys].joined())
                .filter { registered[$0] != held[$0] }
            conflicts.note(differing.subtracting(disputed))
            disputed.formUnion(differing)
        }
        (registered, digest) = (held, held.reduce(0) { $0 ^ $1.value.digest(as: $1.key) })
    }

    /// A deleted part is one without members.
    mutating func apply(_ part: SourcePart<Claim>, at now: Instant) {
        var left: [ImportKey: Bool] = [:]
        for key in parts.removeValue(forKey: part.name) ?? [] {
            guard let all = members[key] else { continue }
            let rest = all.filter { $0.part != part.name }
            members[key] = rest.isEmpty ? nil : rest
            changed.insert(key)
            conflicts.forget(key)
            if rest.isEmpty { left[key] = all.contains(where: \.claim.isUp) }
        }
        for (key, claim) in part.members {
            parts[part.name, default: []].append(key)
            members[key, default: []].append((part.name, claim))
            (departures[key], left[key]) = (nil, nil)
            absences.noteListed(key)
            changed.insert(key)
        }
        for key in part.removed where members[key] == nil {
            absences.noteReported(key)
            if isListComplete, registered[key] != nil { left[key] = left[key] ?? false }
        }
        for (key, wasUp) in left { noteAbsence(of: key, mayBeMoving: wasUp, at: now) }
        if !exchange(&mayRemove, with: true), isListComplete { removeUnlisted(at: now) }
    }

    /// Called with the time for which the source has been responding.
    mutating func countDown(by time: TimeSpan, at now: Instant, covers: (String) -> Bool) {
        for key in absences.countDown(by: time, covers: covers) {
            departures[key] = Departure(due: now, mayBeMoving: false)
        }
    }

    private mutating func noteAbsence(of key: ImportKey, mayBeMoving: Bool, at now: Instant) {
        guard isInScope(key.app) else { return }
        guard absences.mayRemove(key) else { return absences.noteMissing(key) }
        departures[key] = Departure(due: now + Self.grace, mayBeMoving: mayBeMoving)
    }

    /// Called after the last page of the list. Only then does the absence of an instance say
    /// anything.
    mutating func finishList(at now: Instant) {
        (hasEverListed, isListComplete, refused) = (true, true, [])
        disputed.subtract(disputed.filter(isOrphan).dropFirst(Self.orphansMax))
        if mayRemove { removeUnlisted(at: now) }
    }

    private mutating func removeUnlisted(at now: Instant) {
        for key in disputed.union(registered.keys) where members[key] == nil {
            noteAbsence(of: key, mayBeMoving: false, at: now)
        }
    }

    /// Called when no more events will come. An instance that may be moving waits for the next
    /// list. The others go now, or an importer whose watches all fail would never deregister an
    /// instance.
    mutating func finishWatch() {
        departures = departures.filter { !$1.mayBeMoving }
        for key in departures.keys { departures[key]?.due = Instant(0) }
    }

    /// Call `note` for each write that a node has answered, and then this again until it gives
    /// none. Registrations come first, so that no app is empty in between.
    mutating func takeWrites(at now: Instant) -> [ImportWrite] {
        let registrations = begin(
            exchange(&changed, with: []).compactMap { key in
                wanted(key).map { .register(key, $0) }
            })
        guard registrations.isEmpty, nextDue ?? .max <= now else { return registrations }
        let due = departures.filter { $1.due <= now }.keys
        for key in due {
            departures[key] = nil
            if registered[key] == nil { absences.noteDeregistered(key) }
        }
        return begin(due.map(ImportWrite.cancel))
    }

    /// Brings another node, which has `held`, to the listed instances of the node in use.
    func backfill(for held: [ImportKey: WantedInstance]) -> [ImportWrite] {
        let registrations: [ImportWrite] = members.keys.compactMap { key in
            guard var instance = registered[key], let wanted = wanted(key) else { return nil }
            if refused.contains(key) { instance = instance.withStatus(of: wanted) }
            return instance == held[key].map(Claim.decidedPart) ? nil : .register(key, instance)
        }
        let orphans = mayRemove ? held.keys.filter { isOrphan($0) && absences.mayRemove($0) } : []
        return registrations + orphans.map(ImportWrite.cancel)
    }

    /// After a list: how the registry differs from the source, whenever the writes would be due.
    var differences: [ImportKey: InstanceChange] {
        let all = Set(members.keys).union(registered.keys).map { key in
            (key, InstanceChange(from: registered[key], to: wanted(key)))
        }
        return Dictionary(uniqueKeysWithValues: all).compactMapValues(\.self)
    }

    private func wanted(_ key: ImportKey, isCompact: Bool = false) -> WantedInstance? {
        members[key].map { Claim.instance(of: $0.map(\.claim), isCompact: isCompact) }
    }

    /// An orphan is in no part and not at the node in use, but may be at another node.
    private func isOrphan(_ key: ImportKey) -> Bool {
        members[key] == nil && registered[key] == nil
    }

    /// Returns the writes that have to be sent.
    private mutating func begin(_ writes: [ImportWrite]) -> [ImportWrite] {
        refused.subtract(writes.lazy.map(\.key))
        let needed = writes.filter { $0.result != registered[$0.key] || disputed.contains($0.key) }
        disputed.formUnion(needed.lazy.map(\.key))
        return needed
    }

    /// Returns the write that is to follow a refused registration.
    mutating func note(_ write: ImportWrite, isDone: Bool) -> ImportWrite? {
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
        for case let instance? in [registered[write.key], write.result] {
            digest ^= instance.digest(as: write.key)
        }
        registered[write.key] = write.result
        absences.noteDeregistered(write.key)
        return nil
    }

    /// The distinct forms in which an instance is offered to a node, the best first. The registered
    /// addresses let the status follow the instance. The compact form is only for an instance that
    /// would otherwise get no traffic, because consumers may rely on the schemes that it lacks.
    private func attempts(for key: ImportKey) -> [WantedInstance] {
        guard let wanted = wanted(key) else { return [] }
        let kept = registered[key]?.withStatus(of: wanted)
        let compact = kept?.status == wanted.status ? nil : self.wanted(key, isCompact: true)
        return [wanted] + [compact, kept].compactMap(\.self).filter { $0 != wanted }
    }
}
