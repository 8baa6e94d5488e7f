internal import DiscoveryCore

/// Takes it for a mistake if more pods vanish than are left, without having terminated first, and
/// spares them.
struct MassCancelGuard {
    /// The pods that are not to be cancelled, each with the mark that it is to have.
    typealias Verdict = [Pod.Key: Pod.Mark]

    /// What a verdict rests on.
    struct Census {
        let listed: [Pod.Key: [EndpointSlice.Member]].Keys
        /// How many of the listed pods the nodes have not let in.
        let refusedCount: Int
        let registered: [Pod.Key: Pod]
    }

    /// Fewer may go in any case, or the only Service could not be deleted.
    private static let countMin = 10
    /// Labels are lost one Service after the other.
    private static let window = Duration.minute
    private static let generationSize = 100_000

    /// The cancels in the window.
    private var recent: ArraySlice<(app: String, time: Int64)> = []
    /// Hashes of the pods whose last write took them out of traffic, in two generations.
    private var takenOut: (new: Set<Int>, old: Set<Int>) = ([], [])
    /// False while the list may be of the wrong cluster, so that small numbers count too.
    private var hasJudgedList = false
    private(set) var spared: Set<Pod.Key> = []
    /// For each app with spared pods, how many pods it had.
    private var formerSizes: [String: Int] = [:]
    /// Whether such an app has gained a pod since the list. Only a list releases spared pods.
    var mayRelease = false

    mutating func noteCancel(of app: String, at now: Int64) { recent.append((app, now)) }

    mutating func expire(at now: Int64) { recent = recent.drop { $0.time < now - Self.window } }

    mutating func noteListed(_ key: Pod.Key, isNew: Bool) {
        if spared.remove(key) != nil || isNew, formerSizes[key.app] != nil { mayRelease = true }
    }

    /// Called for each write, whether or not a node will answer.
    mutating func note(_ write: PodWrite) {
        let hash = write.key.hashValue
        takenOut.old.remove(hash)
        takenOut.new.remove(hash)
        if write.result?.isGuarded != true { takenOut.new.insert(hash) }
        if takenOut.new.count >= Self.generationSize { takenOut = ([], takenOut.new) }
    }

    /// Pods that are spared already are judged apart, or every later departure would join them.
    mutating func judge(missingFromList missing: [Pod.Key], _ census: Census) -> Verdict {
        let (before, known) = (exchange(&spared, with: []), exchange(&formerSizes, with: [:]))
        let isFirst = !exchange(&hasJudgedList, with: true)
        var gone = missing.filter { !hasTakenOut($0) }
        let marks = Dictionary(grouping: gone, by: \.app).mapValues { keys in
            keys.compactMap { census.registered[$0]?.mark }
        }
        let sizes = known.merging(
            marks.compactMapValues { $0.map(\.formerAppSize).max() }, uniquingKeysWith: max)
        // The last importer may have ended before it had marked all spared pods of an app.
        let halfMarked = marks.filter { _, all in
            isFirst && all.contains { $0.sparedCount > all.count }
        }
        let newCount = gone.partition { key in
            before.contains(key) || census.registered[key]?.mark != nil
                || halfMarked[key.app] != nil
        }
        let old = spare(Array(gone[newCount...]), inAppsUnderHalfOf: sizes, census)
        let new = judge(
            vanished: Array(gone[..<newCount]), census, atLeast: isFirst ? 1 : Self.countMin)
        return old.merging(new) { $1 }
    }

    mutating func judge(vanished: [Pod.Key], _ census: Census, atLeast least: Int = countMin)
        -> Verdict
    {
        let count = vanished.count + recent.count
        guard !vanished.isEmpty, count >= least,
            count > census.listed.count - census.refusedCount
        else { return [:] }
        let sizes = Self.tally(recent.map(\.app) + (vanished + census.listed).map(\.app))
        return spare(vanished, inAppsUnderHalfOf: sizes, census)
    }

    /// An app that has at least half of its former size has no part in a mass cancel.
    private mutating func spare(
        _ gone: [Pod.Key], inAppsUnderHalfOf sizes: [String: Int], _ census: Census
    ) -> Verdict {
        if gone.isEmpty { return [:] }
        let left = Self.tally(census.listed.lazy.map(\.app))
        let kept = gone.filter { 2 * left[$0.app, default: 0] < sizes[$0.app, default: 0] }
        // A pod that the node lacks is judged anew if a healing brings it back.
        for key in kept where census.registered[key] != nil {
            spared.insert(key)
            formerSizes[key.app] = max(sizes[key.app, default: 0], formerSizes[key.app] ?? 0)
        }
        let counts = Self.tally(spared.lazy.map(\.app))
        return kept.reduce(into: [:]) { verdict, key in
            verdict[key] = Pod.Mark(
                sparedCount: counts[key.app, default: 0], formerAppSize: sizes[key.app, default: 0])
        }
    }

    /// A node at which such a pod is up has missed a write: the pod has not vanished.
    private func hasTakenOut(_ key: Pod.Key) -> Bool {
        takenOut.new.contains(key.hashValue) || takenOut.old.contains(key.hashValue)
    }

    private static func tally(_ apps: some Sequence<String>) -> [String: Int] {
        apps.reduce(into: [:]) { $0[$1, default: 0] += 1 }
    }
}
