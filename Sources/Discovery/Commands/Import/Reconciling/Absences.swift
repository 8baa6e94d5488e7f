internal import DiscoveryCore

/// Decides when an instance may go that its source does not list. A source that has lost its data
/// looks like one whose providers have all left. So an instance goes at once only if the source has
/// reported its removal, and otherwise after the providers have had time to register again.
struct Absences {
    private static let reportedMax = 100_000

    /// Zero for a source whose lists are always complete.
    private let patience: TimeSpan
    /// The time that each missing instance has left.
    private var missing: [ImportKey: TimeSpan] = [:]
    /// Kept after the deregistration, for the other side of a partition.
    private var reported: Set<ImportKey> = []

    init(patience: TimeSpan) { self.patience = patience }

    var missingCount: Int { missing.count }

    func isMissing(_ key: ImportKey) -> Bool { missing[key] != nil }

    func mayRemove(_ key: ImportKey) -> Bool {
        reported.contains(key) || missing[key] ?? patience <= .zero
    }

    mutating func noteListed(_ key: ImportKey) {
        missing[key] = nil
        reported.remove(key)
    }

    mutating func noteMissing(_ key: ImportKey) {
        if !mayRemove(key), missing[key] == nil { missing[key] = patience }
    }

    mutating func noteReported(_ key: ImportKey) {
        if reported.count >= Self.reportedMax { reported = [] }
        reported.insert(key)
        missing[key] = nil
    }

    mutating func noteDeregistered(_ key: ImportKey) { missing[key] = nil }

    /// Returns the instances whose time is over. Those of an app that is not covered start anew.
    mutating func countDown(by time: TimeSpan, covers: (String) -> Bool) -> [ImportKey] {
        for (key, left) in missing { missing[key] = covers(key.app) ? left - time : patience }
        return missing.filter { $0.value <= .zero }.map(\.key)
    }
}
