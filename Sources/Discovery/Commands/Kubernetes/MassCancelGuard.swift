internal import DiscoveryCore

/// Takes it for a mistake if more pods vanish than are left, without having terminated first, and
/// spares them.
struct MassCancelGuard {
    /// The pods that are not to be cancelled, with a mark for those that the node has.
    typealias Verdict = [Pod.Key: Pod.Mark]

    /// What a verdict rests on.
    struct Census {
        let time: Instant
        let listed: [Pod.Key: [EndpointSlice.Member]].Keys
        /// How many of the listed pods the nodes have not let in.
        let refusedCount: Int
        let registered: [Pod.Key: Pod]

        /// The listed pods that take traffic. Scans all pods.
        var serving: [Pod.Key] { listed.filter { registered[$0]?.status == .up } }

        func isMass(_ vanishedCount: Int, atLeast least: Int) -> Bool {
            vanishedCount >= least && vanishedCount > listed.count - refusedCount
        }
    }

    /// Fewer may go in any case, or the only Service could not be deleted.
    private static let countMin = 10
    /// Labels are lost one Service after the other.
    private static let window = TimeSpan.minute
    private static let generationSize = 100_000

    /// When pods were cancelled in the window, unless they were replaced or have returned.
    private var recent: [Pod.Key: Instant] = [:]
    private var nextSweep = Instant.min
    /// When pods have begun to serve, and so replace those that vanish at about that time.
    private var arrivals: [Pod.Key: Instant] = [:]
    /// The arrivals of earlier rounds whose departures the next list will show again.
    private var carriedArrivals: Set<Pod.Key> = []
    /// Hashes of the pods that the importer has taken out of traffic, in two generations.
    private var takenOut: (new: Set<Int>, old: Set<Int>) = ([], [])
    /// An earlier importer's pods, from when a node shows them until a list is judged. That list
    /// may be of the wrong cluster, so small numbers count too.
    private var inherited: Set<Pod.Key> = []
    /// The first node in use may be empty, so the search goes on at the next ones.
    private var looksForInherited = true
    /// A mark of each app whose spared pods the last importer may not all have marked.
    private var halfMarked: [String: Pod.Mark] = [:]
    private(set) var spared: Set<Pod.Key> = []
    /// When pods were spared in the window, at whichever node. The last importer may have stopped
    /// in the midst of a mass cancel, so its pods count from when they are found.
    private var recentlySpared: [Pod.Key: Instant] = [:]
    /// For each app with spared pods, how many pods it had.
    private var formerSizes: [String: Int] = [:]
    /// Whether such an app has gained a pod since the list. Only a list releases spared pods.
    private(set) var mayRelease = false
    /// The former sizes of the apps whose strays stay. Outlasts the window and a change of node.
    private var halvedApps: [String: Int] = [:]

    /// `held`: what the node has before any write of this round. `known`: the pods that the
    /// importer has seen at a node or sent to one.
    mutating func beginRound(from held: [Pod.Key: Pod], known: Set<Pod.Key>) {
        guard looksForInherited else { return }
        let found = held.keys.filter { !known.contains($0) && !hasTakenOut($0) }
        if found.isEmpty { return }
        inherited.formUnion(found)
        // Pods that this node lacks are newer than the inherited ones, and may replace them.
        carriedArrivals.formUnion(known.subtracting(held.keys))
        let marks = held.compactMapValues(\.mark)
        let counts = Self.tally(marks.keys.map(\.app))
        for (key, mark) in marks where mark.sparedCount > counts[key.app, default: 0] {
            halfMarked[key.app] = mark
        }
    }

    /// Keeps one arrival of its app for each departure that is left to the next list.
    mutating func carryArrivals(replacing departures: [Pod.Key]) {
        var unmatched = Self.tally(departures.map(\.app))
        for key in arrivals.keys where unmatched[key.app, default: 0] > 0 {
            unmatched[key.app, default: 0] -= 1
            carriedArrivals.insert(key)
        }
    }

    /// However long a list took, its arrivals and its departures are of one moment.
    mutating func finishList(_ census: Census) {
        for key in carriedArrivals.union(arrivals.keys) where census.listed.contains(key) {
            arrivals[key] = census.time
        }
        (carriedArrivals, mayRelease) = ([], false)
    }

    mutating func noteListed(_ key: Pod.Key, isArrival: Bool, at now: Instant) {
        let wasSpared = spared.remove(key) != nil
        (recent[key], recentlySpared[key]) = (nil, nil)
        if isArrival { arrivals[key] = now }
        if (wasSpared || isArrival) && formerSizes[key.app] != nil { mayRelease = true }
    }

    /// `keys`: pods that were up and not spared. An app's arrivals make up for as many.
    mutating func noteCancels(of keys: [Pod.Key], at now: Instant) {
        var unmatched = Self.tally(arrivals.keys.lazy.map(\.app))
        for key in keys where !hasTakenOut(key) {
            unmatched[key.app, default: 0] -= 1
            if unmatched[key.app, default: 0] < 0 { recent[key] = now }
        }
    }

    /// Sweeps once a second, so that an event does not cost all recent cancels.
    mutating func slideWindow(to now: Instant) {
        guard nextSweep <= now else { return }
        nextSweep = now + TimeSpan.second
        recent = recent.filter { $1 >= now - Self.window }
        recentlySpared = recentlySpared.filter { $1 >= now - Self.window }
    }

    mutating func forgetArrivals(through time: Instant) { arrivals = arrivals.filter { $1 > time } }

    /// Records what the importer wants of a pod, whether or not a node will hear of it.
    mutating func note(_ key: Pod.Key, isTakenOut: Bool) {
        let hash = key.hashValue
        takenOut.old.remove(hash)
        if isTakenOut { takenOut.new.insert(hash) } else { takenOut.new.remove(hash) }
        if takenOut.new.count >= Self.generationSize { takenOut = ([], takenOut.new) }
    }

    /// Pods that are spared already are judged apart, or every later departure would join them.
    mutating func judge(missingFromList missing: [Pod.Key], _ census: Census) -> Verdict {
        var sizes = exchange(&formerSizes, with: [:])
        var (sparedBefore, vanished): ([Pod.Key], [Pod.Key]) = ([], [])
        for key in missing where !hasTakenOut(key) {
            let mark = census.registered[key]?.mark ?? halfMarked[key.app]
            if let mark { sizes[key.app] = max(mark.formerAppSize, sizes[key.app] ?? 0) }
            if mark != nil || spared.contains(key) {
                sparedBefore.append(key)
            } else {
                vanished.append(key)
            }
        }
        let hasInherited = !inherited.isEmpty
        // Inherited pods that this node lacks have to be found again.
        if hasInherited { looksForInherited = inherited.contains { census.registered[$0] == nil } }
        (spared, halfMarked, inherited) = ([], [:], [])
        let upheld = spare(sparedBefore, inAppsUnderHalfOf: sizes, census)
        for key in missing where upheld[key] == nil { recentlySpared[key] = nil }
        for key in upheld.keys where hasInherited { recentlySpared[key] = census.time }
        let added = judge(vanished: vanished, census, atLeast: hasInherited ? 1 : Self.countMin)
        return upheld.merging(added) { $1 }
    }

    mutating func judge(vanished: [Pod.Key], _ census: Census, atLeast least: Int = countMin)
        -> Verdict
    {
        let count = vanished.count + recent.count + recentlySpared.count
        guard !vanished.isEmpty, census.isMass(count, atLeast: least) else { return [:] }
        let stayed = census.serving.filter { arrivals[$0] == nil }
        let sizes = Self.tally(recent.keys.map(\.app) + (vanished + stayed).map(\.app))
        let verdict = spare(vanished, inAppsUnderHalfOf: sizes, census)
        for key in verdict.keys { recentlySpared[key] = census.time }
        return verdict
    }

    /// The strays that must not be cancelled. They get no mark: a round at a node that has them
    /// judges anew. `mayBeMore`: they may be a few of many, so their app alone decides.
    mutating func withhold(strays: [Pod.Key], mayBeMore: Bool, _ census: Census) -> [Pod.Key] {
        let vanished = strays.filter { !hasTakenOut($0) }
        let lost = spared.union(recent.keys).union(vanished)
        let left = Self.tally(census.serving.map(\.app))
        if !vanished.isEmpty, mayBeMore || census.isMass(lost.count, atLeast: Self.countMin) {
            let counts = Self.tally(lost.map(\.app))
            for app in vanished.map(\.app) {
                let size = counts[app, default: 0] + left[app, default: 0]
                halvedApps[app] = max(size, halvedApps[app] ?? 0)
            }
        }
        halvedApps = halvedApps.filter { 2 * left[$0, default: 0] < $1 }
        return vanished.filter { halvedApps[$0.app] != nil }
    }

    /// An app that has at least half of its former size has no part in a mass cancel.
    private mutating func spare(
        _ gone: [Pod.Key], inAppsUnderHalfOf sizes: [String: Int], _ census: Census
    ) -> Verdict {
        if gone.isEmpty { return [:] }
        let left = Self.tally(census.serving.map(\.app))
        let kept = gone.filter { 2 * left[$0.app, default: 0] < sizes[$0.app, default: 0] }
        halvedApps.merge(kept.map { ($0.app, sizes[$0.app, default: 0]) }, uniquingKeysWith: max)
        // A pod that the node lacks is judged anew if a healing brings it back.
        for key in kept where census.registered[key] != nil {
            spared.insert(key)
            // After a round at a node that lacks this pod, it would pass for an inherited one.
            looksForInherited = false
            formerSizes[key.app] = max(sizes[key.app, default: 0], formerSizes[key.app] ?? 0)
        }
        let counts = Self.tally(spared.lazy.map(\.app))
        return kept.reduce(into: [:]) { verdict, key in
            verdict[key] = Pod.Mark(
                sparedCount: counts[key.app, default: 0], formerAppSize: sizes[key.app, default: 0])
        }
    }

    /// A node at which such a pod is up has missed a write: the pod has not vanished.
    func hasTakenOut(_ key: Pod.Key) -> Bool {
        takenOut.new.contains(key.hashValue) || takenOut.old.contains(key.hashValue)
    }

    private static func tally(_ apps: some Sequence<String>) -> [String: Int] {
        apps.reduce(into: [:]) { $0[$1, default: 0] += 1 }
    }
}
