/// What a split, or its end, changes in each zone of its app.
package struct SplitEffect: Sendable {
    package struct Subset: Equatable, Sendable {
        package let zone: [UInt8]
        /// Nil for the instances that have none of the split's values.
        package let value: [UInt8]?
        /// The instances that could take traffic.
        package let count: Int
        /// The subset's part of the requests that go to the zone, in thousandths.
        package let before: Int64
        package let after: Int64
    }

    /// The weight with which each instance takes traffic, by zone; 0 if it takes none.
    typealias Weights = [[Int64]]

    private static let valuesShownMax = 8

    package let key: Split.Key
    package private(set) var subsets: [Subset] = []
    /// Why the rule needs `force`.
    package private(set) var objections: [String] = []
    /// What else may surprise the operator.
    package private(set) var warnings: [String] = []

    /// `split`: the new one, or the one that ends. `loads`: see `AppShape.load`.
    init(
        _ split: Split, isEnd: Bool, in groups: [ZoneGroup], before: Weights, after: Weights,
        loads: (before: Int64, after: Int64)
    ) {
        key = split.key
        for (group, (before, after)) in zip(groups, zip(before, after)) {
            add(group, split, before, after)
        }
        if isEnd { return }
        noteMissingSubsets(of: split, in: groups)
        if loads.after > max(AppShape.loadMax, loads.before) {
            objections.append(
                "an instance would get \(loads.after / 100).\(loads.after / 10 % 10) times the "
                    + "requests that it gets without a split")
        }
    }

    private mutating func add(
        _ group: ZoneGroup, _ split: Split, _ before: [Int64], _ after: [Int64]
    ) {
        var sums = split.percents.map { _ in (count: 0, before: Int64(0), after: Int64(0)) }
        for (member, (before, after)) in zip(group.members, zip(before, after))
        where member.instance.standing.isUp {
            let subset = split.subset(of: member.instance.content)
            let sum = sums[subset]
            sums[subset] = (sum.count + 1, sum.before + before, sum.after + after)
        }
        let totals = (before: before.reduce(0, +), after: after.reduce(0, +))
        func part(_ sum: Int64, of total: Int64) -> Int64 {
            Int64((Int128(sum) * 1_000 + Int128(total / 2)) / Int128(max(1, total)))
        }
        for (index, sum) in sums.enumerated() where sum.count > 0 {
            subsets.append(
                Subset(
                    zone: group.name,
                    value: index < split.shares.count ? split.shares[index].value : nil,
                    count: sum.count, before: part(sum.before, of: totals.before),
                    after: part(sum.after, of: totals.after)))
        }
        guard totals.before > 0, totals.after == 0 else { return }
        warnings.append(
            "zone \(Self.text(group.name)) is left without an instance, so its callers use other "
                + "zones. kratos v2 cannot do that, and keeps calling the instances that it has")
    }

    /// A value without an instance may be a typing mistake. With 0 % it is also the first step of a
    /// release, so that needs no `force`.
    private mutating func noteMissingSubsets(of split: Split, in groups: [ZoneGroup]) {
        var seen: Set<ArraySlice<UInt8>> = []
        for member in groups.lazy.flatMap(\.members) where seen.count < Self.valuesShownMax {
            seen.insert(split.value(of: member.instance.content))
        }
        let values = seen.map { $0.isEmpty ? "none" : Self.text($0) }.sorted()
        let name = Self.text(split.key.text)
        for share in split.shares where !subsets.contains(where: { $0.value == share.value }) {
            let text =
                "no instance that is up has \(name) \(Self.text(share.value))"
                + (values.isEmpty ? "" : " (the app has \(values.joined(separator: ", ")))")
            if share.percent > 0 { objections.append(text) } else { warnings.append(text) }
        }
        guard let remainder = split.percents.last, remainder > 0,
            !subsets.contains(where: { $0.value == nil })
        else { return }
        objections.append(
            "no instance that is up has another \(name), for the other \(remainder) %")
    }

    private static func text(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes, as: UTF8.self)
    }
}
