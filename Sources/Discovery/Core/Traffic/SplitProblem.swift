/// A way in which a split does not do what it says. A subset is an index into `Split.percents`.
enum SplitProblem: Equatable {
    /// The app is exempt from its split.
    case suspended
    case noInstance(subset: Int)
    /// See `AppShape.loadMax`.
    case overloaded
    /// The subset gets more than twice its percentage in these zones, which lack other subsets.
    case excess(subset: Int, zones: [[UInt8]])

    func text(in split: Split) -> String {
        switch self {
        case .suspended:
            return "instances with 0 % take the requests, because the app has no others"
        case .noInstance(let subset) where split.percents[subset] == 0:
            return "no instance has \(split.name(ofSubset: subset))"
        case .noInstance(let subset):
            return "no instance that takes traffic has \(split.name(ofSubset: subset)), so the "
                + "others share its \(split.percents[subset]) %"
        case .overloaded:
            return
                "an instance gets more than three times the requests that it gets without a split"
        case .excess(let subset, let zones):
            let names = zones.prefix(8).map { String(decoding: $0, as: UTF8.self) }
            return "\(split.name(ofSubset: subset)) gets far more than its "
                + "\(split.percents[subset]) % in \(names.joined(separator: ", ")), where another "
                + "part of the split has no instance"
        }
    }
}

/// All problems of one split: at least one.
struct SplitProblems: Equatable {
    private let split: Split
    private let all: [SplitProblem]

    init?(of shape: AppShape, isExempt: Bool) {
        guard let split = shape.shaping.split else { return nil }
        (self.split, all) = (split, (isExempt ? [.suspended] : []) + shape.problems(split.percents))
        if all.isEmpty { return nil }
    }

    var isOverloaded: Bool { all.contains(.overloaded) }
    var texts: [String] { all.map { $0.text(in: split) } }
}

extension AppShape {
    fileprivate func problems(_ percents: [Int64]) -> [SplitProblem] {
        var (exists, isListed) = (percents.map { _ in false }, percents.map { _ in false })
        for member in zones.lazy.flatMap(\.members) {
            exists[member.subset] = true
            if member.isListed { isListed[member.subset] = true }
        }
        // Beside a remainder of 0 %, a value with 0 % says nothing that a slip could undo.
        let missing = percents.indices.filter {
            percents[$0] > 0 ? !isListed[$0] : !exists[$0] && percents.last != 0
        }
        return missing.map { .noInstance(subset: $0) }
            + (load > Self.loadMax ? [.overloaded] : []) + excesses
    }

    var excesses: [SplitProblem] {
        (shaping.split?.percents.indices ?? 0..<0).compactMap { subset in
            let names = zip(self.names, zones).filter { $1.exceedsPercentage(of: subset) }.map(\.0)
            return names.isEmpty
                ? nil : .excess(subset: subset, zones: names.sorted { $0.precedes($1) })
        }
    }
}
