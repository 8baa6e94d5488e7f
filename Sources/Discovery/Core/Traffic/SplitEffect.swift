/// What a split, or its end, changes in each zone of its app.
package struct SplitEffect: Sendable {
    /// Some instances of one zone.
    package struct Row: Equatable, Sendable {
        package let zone: [UInt8]
        /// Nil for the instances that no other row has.
        package let value: [UInt8]?
        /// The instances that could take traffic.
        package let count: Int
        /// The row's part of the requests that go to the zone, in thousandths.
        package let before: Int64
        package let after: Int64
    }

    /// The app before or after the change.
    struct State {
        let split: Split?
        let shape: AppShape?
        /// The weight of all instances of each kind in the sample, by zone; 0 without traffic.
        let weights: [[Int64]]

        var load: Int64 { shape?.load ?? 100 }
    }

    private struct Sum {
        var (count, before, after) = (0, Int64(0), Int64(0))

        mutating func add(_ other: Sum) {
            (count, before, after) = (
                count + other.count, before + other.before, after + other.after
            )
        }
    }

    /// The sums of a zone's instances that are up, by value.
    private typealias Sums = [ArraySlice<UInt8>: Sum]

    private static let (namesShownMax, valuesShownMax) = (8, 40)

    package let key: Split.Key
    /// A row for each subset of the new split, or of the one that ends.
    package private(set) var subsets: [Row] = []
    /// A row for each value that instances have. It is empty for those without one.
    package private(set) var values: [Row] = []
    /// Why the rule needs `force`.
    package private(set) var objections: [String] = []
    /// What else may surprise the operator.
    package internal(set) var warnings: [String] = []

    /// `typed`: the percentages of the request. Nil if there is no split before and none after.
    init?(
        from before: State, to after: State, typed: [Split.Share], isUpdate: Bool,
        in groups: [AppSample.Zone]
    ) {
        guard let split = after.split ?? before.split else { return nil }
        key = split.key
        let sums = groups.indices.map {
            Self.sums(groups[$0], by: split, before.weights[$0], after.weights[$0])
        }
        var totals = Sums()
        for (value, sum) in sums.joined() { totals[value, default: Sum()].add(sum) }
        let all = totals.keys.sorted { $0.lexicographicallyPrecedes($1) }
        let shown = Set(all.filter(split.names) + all.prefix(Self.valuesShownMax))
        for (group, sums) in zip(groups, sums) {
            subsets += Self.rows(sums, in: group.name, where: split.names)
            values += Self.rows(sums, in: group.name, where: shown.contains)
        }
        noteGains(all.filter { totals[$0]?.before == 0 && totals[$0]?.after != 0 })
        guard let shape = after.shape, after.split != nil else { return }
        if let old = before.split, old.key == key { noteDroppedNames(of: old, by: split) }
        noteMissingSubsets(of: split, typed: typed, in: groups)
        warnings += shape.excesses.map { $0.text(in: split) }
        guard after.load > max(AppShape.loadMax, before.load) else { return }
        let text =
            "an instance would get \(after.load / 100).\(after.load / 10 % 10) times the requests "
            + "that it gets without a split"
        // Only the load within a zone stops a rollback, or a whole new split.
        let isLenient = !isUpdate || typed.allSatisfy { $0.percent == 0 }
        if isLenient, shape.localLoad <= max(AppShape.loadMax, before.shape?.localLoad ?? 0) {
            warnings.append(text)
        } else {
            objections.append(text)
        }
    }

    private static func sums(
        _ group: AppSample.Zone, by split: Split, _ before: [Int64], _ after: [Int64]
    ) -> Sums {
        var sums = Sums()
        for (member, (before, after)) in zip(group.members, zip(before, after))
        where member.instance.standing.isUp {
            sums[split.value(of: member.instance.content), default: Sum()]
                .add(Sum(count: member.count, before: before, after: after))
        }
        return sums
    }

    /// A row for each value that `isOwn`, and one for all others.
    private static func rows(
        _ sums: Sums, in zone: [UInt8], where isOwn: (ArraySlice<UInt8>) -> Bool
    ) -> [Row] {
        var (total, others) = (Sum(), Sum())
        var own: [(value: [UInt8]?, sum: Sum)] = []
        for (value, sum) in sums.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            total.add(sum)
            if isOwn(value) { own.append((Array(value), sum)) } else { others.add(sum) }
        }
        func part(_ sum: Int64, of total: Int64) -> Int64 {
            Int64((Int128(sum) * 1_000 + Int128(total / 2)) / Int128(max(1, total)))
        }
        return (own + (others.count > 0 ? [(nil, others)] : [])).map { value, sum in
            Row(
                zone: zone, value: value, count: sum.count,
                before: part(sum.before, of: total.before), after: part(sum.after, of: total.after))
        }
    }

    private mutating func noteGains(_ values: [ArraySlice<UInt8>]) {
        warnings += values.prefix(Self.namesShownMax).map {
            "\(key.name) \(Self.name($0)) has no requests at present, and gets some"
        }
    }

    /// A value that a new split leaves out joins the remainder, which may be far more than it had.
    private mutating func noteDroppedNames(of old: Split, by split: Split) {
        for share in old.shares where share.percent > 0 {
            let value = share.value[...].trimmed
            guard !split.names(value),
                values.contains(where: { $0.value?[...] == value && $0.after > $0.before })
            else { continue }
            warnings.append(
                "\(key.name) \(Self.text(value)) loses its limit of \(share.percent) %, and gets "
                    + "more requests: split update keeps the percentages that it does not name")
        }
    }

    /// A value without an instance may be a typing mistake. With 0 % it is also the first step of a
    /// release, so that needs no `force`. Nor does a percentage that an update has left.
    private mutating func noteMissingSubsets(
        of split: Split, typed: [Split.Share], in groups: [AppSample.Zone]
    ) {
        var seen: Set<ArraySlice<UInt8>> = []
        for member in groups.lazy.flatMap(\.members) where seen.count < Self.namesShownMax {
            seen.insert(split.value(of: member.instance.content))
        }
        let names = seen.map(Self.name).sorted().joined(separator: ", ")
        for share in split.shares
        where !subsets.contains(where: { $0.value?[...] == share.value[...].trimmed }) {
            let text =
                "no instance that is up has \(key.name) \(Self.text(share.value))"
                + (names.isEmpty ? "" : " (the app has \(names))")
            switch (typed.contains(share), share.percent > 0) {
            case (true, true): objections.append(text)
            case (false, false): break
            default: warnings.append(text)
            }
        }
        guard let remainder = split.percents.last, remainder > 0,
            !subsets.contains(where: { $0.value == nil })
        else { return }
        let text = "no instance that is up has another \(key.name), for the other \(remainder) %"
        if split.shares.allSatisfy(typed.contains) {
            objections.append(text)
        } else {
            warnings.append(text)
        }
    }

    private static func name(_ value: ArraySlice<UInt8>) -> String {
        value.isEmpty ? "none" : text(value)
    }

    private static func text(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes, as: UTF8.self)
    }
}
