internal import DiscoveryCore

/// Takes it for a mistake if more pods vanish than are left, without having terminated first.
struct MassCancelGuard {
    /// Fewer may go in any case, or the only Service could not be deleted.
    private static let countMin = 10
    /// Labels are lost one Service after the other.
    private static let window = Duration.minute
    private static let generationSize = 100_000

    /// The cancels in the window.
    private var recent: ArraySlice<(app: String, time: Int64)> = []
    /// Hashes of the pods whose last write took them out of traffic, in two generations.
    private var takenOut: (new: Set<Int>, old: Set<Int>) = ([], [])

    var cancelsByApp: [String: Int] { recent.reduce(into: [:]) { $0[$1.app, default: 0] += 1 } }

    mutating func noteCancel(of app: String, at now: Int64) { recent.append((app, now)) }

    /// `pod`: what is to be registered, whether or not a node will answer.
    mutating func note(_ pod: Pod?, as key: Pod.Key) {
        let hash = key.hashValue
        takenOut.old.remove(hash)
        if pod?.isGuarded == true { takenOut.new.remove(hash) } else { takenOut.new.insert(hash) }
        if takenOut.new.count >= Self.generationSize { takenOut = ([], takenOut.new) }
    }

    /// A node at which such a pod is up has missed a write: the pod has not vanished.
    func hasTakenOut(_ key: Pod.Key) -> Bool {
        takenOut.new.contains(key.hashValue) || takenOut.old.contains(key.hashValue)
    }

    mutating func expire(at now: Int64) { recent = recent.drop { $0.time < now - Self.window } }

    /// `isUnproven`: the list may be of the wrong cluster, so small numbers count too.
    func refuses(_ count: Int, leaving left: Int, isUnproven: Bool) -> Bool {
        count + recent.count > left && (isUnproven || count + recent.count >= Self.countMin)
    }
}
