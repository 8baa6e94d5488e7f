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

    /// What the source has said in this round, and the writes that follow from it.
    private struct Round {
        /// The instances of each part, and the claims on each instance.
        var parts: [String: [ImportKey]] = [:]
        var members: [ImportKey: [(part: String, claim: Claim)]] = [:]
        var isListComplete = false
        /// The instances to register, and the instances to deregister.
        var changed: Set<ImportKey> = []
        var departures: [ImportKey: Departure] = [:]
    }

    /// An instance that moves to another part may leave its old part first.
    static var grace: TimeSpan { 500 * TimeSpan.millisecond }
    /// Bounds memory while no write is answered. A comparison finds the forgotten instances.
    private static var orphansMax: Int { 10_000 }

    private let isInScope: (String) -> Bool
    private let url: SourceURL?

    // MARK: What is known of the source

    private var round = Round()
    private var hasEverListed = false
    /// Nothing is deregistered until the source has yielded a part, because an empty source may be
    /// the wrong source.
    private var trustsSource: Bool
    private var absences: Absences

    // MARK: What is known of the nodes

    /// What the node in use has.
    private var registered: [ImportKey: WantedInstance] = [:]
    /// What a mirror of another URL has written under the same name. Such a copy is left alone,
    /// unless this source lists it too: then both URLs lead to one registry.
    private(set) var foreign: [ImportKey: WantedInstance] = [:]
    /// The digest of `registered` and `foreign`; see `ImporterConventions.digest`.
    private(set) var digest: UInt64 = 0
    /// False in a round whose node gives no lists. `registered` is then what was last known.
    private(set) var knowsRegistry = false
    /// The instances with a write that is unanswered, or that only another node may have. Such a
    /// write would win at the end of a partition, so these instances are written even if the node
    /// is right.
    private var disputed: Set<ImportKey> = []
    /// The instances whose last write a node has refused.
    private(set) var refused: Set<ImportKey> = []
    private(set) var conflicts = WriteConflicts()

    // MARK: Rounds

    /// `patience`: see `Absences`. `isInScope`: false for an app that the reconciler leaves alone.
    init(
        allowsMassCancel: Bool, patience: TimeSpan = .zero, url: SourceURL? = nil,
        isInScope: @escaping (String) -> Bool = { _ in true }
    ) {
        (trustsSource, absences) = (allowsMassCancel, Absences(patience: patience))
        (self.isInScope, self.url) = (isInScope, url)
    }

    var wantedCount: Int { round.members.count }
    /// The instances that stay registered although the source does not list them.
    var keptCount: Int {
        round.isListComplete ? (trustsSource ? absences.missingCount : registered.count) : 0
    }
    var registeredApps: Set<String> { Set(registered.keys.lazy.map(\.app)) }
    var nextDue: Instant? { round.departures.values.lazy.map(\.due).min() }

    /// Forgets all parts, so that only a new list can lead to a write.
    mutating func endRound() { round = Round() }

    /// `held`: what the node in use has now. Nil if it gives no lists: it may have everything or
    /// nothing, so every instance is written.
    mutating func beginRound(from held: [ImportKey: WantedInstance]?) {
        knowsRegistry = held != nil
        guard let all = held else { return disputed.formUnion(registered.keys) }
        let held = setForeignAside(from: all).mapValues(Claim.decidedPart)
        if hasEverListed {
            let differing = Set([registered.keys, held.keys].joined())
                .filter { registered[$0] != held[$0] }
            conflicts.note(differing.subtracting(disputed))
            disputed.formUnion(differing)
        }
        registered = held
        digest = [held, foreign].joined().reduce(0) { $0 ^ $1.value.digest(as: $1.key) }
    }

    /// Returns the own instances. In the first round, those that name another URL or none are
    /// written again.
    private mutating func setForeignAside(from all: [ImportKey: WantedInstance]) -> [ImportKey:
        WantedInstance]
    {
        guard let url else { return all }
        foreign = all.filter { key, copy in
            !url.owns(copyOf: copy.sourceURL) && (registered[key] == nil || absences.isMissing(key))
        }
        for key in foreign.keys {
            registered[key] = nil
            disputed.remove(key)
            absences.noteDeregistered(key)
        }
        let own = all.filter { foreign[$0.key] == nil }
        if !hasEverListed { disputed.formUnion(own.filter { $1.sourceURL != url.text }.keys) }
        return own
    }

    /// A deleted part is one without members.
    mutating func apply(_ part: SourcePart<Claim>, at now: Instant) {
        var left: [ImportKey: Bool] = [:]
        for key in round.parts.removeValue(forKey: part.name) ?? [] {
            guard let all = round.members[key] else { continue }
            let rest = all.filter { $0.part != part.name }
            round.members[key] = rest.isEmpty ? nil : rest
            round.changed.insert(key)
            conflicts.forget(key)
            if rest.isEmpty { left[key] = all.contains(where: \.claim.isUp) }
        }
        for (key, claim) in part.members {
            if let copy = foreign.removeValue(forKey: key) {
                registered[key] = Claim.decidedPart(of: copy)
                disputed.insert(key)
            }
            round.parts[part.name, default: []].append(key)
            round.members[key, default: []].append((part.name, claim))
            (round.departures[key], left[key]) = (nil, nil)
            absences.noteListed(key)
            round.changed.insert(key)
        }
        for key in part.removed where round.members[key] == nil {
            absences.noteReported(key)
            if round.isListComplete, registered[key] != nil { left[key] = left[key] ?? false }
        }
        for (key, wasUp) in left { noteAbsence(of: key, mayBeMoving: wasUp, at: now) }
        if !exchange(&trustsSource, with: true), round.isListComplete { removeUnlisted(at: now) }
    }

    /// Called with the time for which the source has been responding.
    mutating func countDown(by time: TimeSpan, at now: Instant, covers: (String) -> Bool) {
        for key in absences.countDown(by: time, covers: covers) {
            round.departures[key] = Departure(due: now, mayBeMoving: false)
        }
    }

    private mutating func noteAbsence(of key: ImportKey, mayBeMoving: Bool, at now: Instant) {
        guard isInScope(key.app) else { return }
        guard absences.mayRemove(key) else { return absences.noteMissing(key) }
        round.departures[key] = Departure(due: now + Self.grace, mayBeMoving: mayBeMoving)
    }

    /// Called after the last page of the list. Only then does the absence of an instance say
    /// anything.
    mutating func finishList(at now: Instant) {
        (hasEverListed, round.isListComplete, refused) = (true, true, [])
        disputed.subtract(disputed.filter(isOrphan).dropFirst(Self.orphansMax))
        if trustsSource { removeUnlisted(at: now) }
    }

    private mutating func removeUnlisted(at now: Instant) {
        for key in disputed.union(registered.keys) where round.members[key] == nil {
            noteAbsence(of: key, mayBeMoving: false, at: now)
        }
    }

    /// Called when no more events will come. An instance that may be moving waits for the next
    /// list. The others go now, or an importer whose watches all fail would never deregister an
    /// instance.
    mutating func finishWatch() {
        round.departures = round.departures.filter { !$1.mayBeMoving }
        for key in round.departures.keys { round.departures[key]?.due = Instant(0) }
    }

    /// Call `note` for each write that a node has answered, and then this again until it gives
    /// none. Registrations come first, so that no app is empty in between.
    mutating func takeWrites(at now: Instant) -> [ImportWrite] {
        let registrations = begin(
            exchange(&round.changed, with: []).compactMap { key in
                wanted(key).map { .register(key, $0) }
            })
        guard registrations.isEmpty, nextDue ?? .max <= now else { return registrations }
        let due = round.departures.filter { $1.due <= now }.keys
        for key in due {
            round.departures[key] = nil
            if registered[key] == nil { absences.noteDeregistered(key) }
        }
        return begin(due.map(ImportWrite.cancel))
    }

    /// Brings another node, which has `held`, to the listed instances of the node in use.
    func backfill(for held: [ImportKey: WantedInstance]) -> [ImportWrite] {
        let registrations: [ImportWrite] = round.members.keys.compactMap { key in
            guard var instance = registered[key], let wanted = wanted(key) else { return nil }
            if refused.contains(key) { instance = instance.withStatus(of: wanted) }
            return instance == held[key].map(Claim.decidedPart) ? nil : .register(key, instance)
        }
        let orphans =
            trustsSource ? held.keys.filter { isOrphan($0) && absences.mayRemove($0) } : []
        return registrations + orphans.map(ImportWrite.cancel)
    }

    /// After a list: how the registry differs from the source, whenever the writes would be due.
    var differences: [ImportKey: InstanceChange] {
        let all = Set(round.members.keys).union(registered.keys).map { key in
            (key, InstanceChange(from: registered[key], to: wanted(key)))
        }
        return Dictionary(uniqueKeysWithValues: all).compactMapValues(\.self)
    }

    private func wanted(_ key: ImportKey) -> WantedInstance? {
        round.members[key].map { Claim.instance(of: $0.map(\.claim)) }
    }

    /// An orphan is in no part and not at the node in use, but may be at another node.
    private func isOrphan(_ key: ImportKey) -> Bool {
        round.members[key] == nil && registered[key] == nil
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
                let fallback = fallback(for: key, after: sent),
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

    /// A node that refuses an instance as the source wants it must still get its status.
    private func fallback(for key: ImportKey, after sent: WantedInstance) -> WantedInstance? {
        guard sent == wanted(key), let kept = registered[key]?.withStatus(of: sent) else {
            return nil
        }
        return kept == sent ? nil : kept
    }
}
