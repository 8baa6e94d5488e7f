/// Changes some percentages of a split, and leaves the rest of a release as it is.
extension Split {
    /// Why an update is impossible.
    struct Conflict: Error {
        let cause: String
    }

    /// A subset that an update does not name.
    private struct Other {
        /// Nil for the remainder.
        let value: [UInt8]?
        var percent: Int64
        let hasInstances: Bool

        /// A subset without instances is the last to take a difference.
        func rank(toTake: Bool) -> Int64 { percent + (toTake && hasInstances ? 100 : 0) }
    }

    /// This split with the percentages of `changes`. The largest other subset gives or takes the
    /// difference, and none rises from 0 %. `values`: those that the app's instances have.
    func updated(with changes: Split, values: Set<ArraySlice<UInt8>>) throws(Conflict)
        -> Split
    {
        var others = others(than: changes, values)
        var difference = changes.remainder - others.reduce(0) { $0 + $1.percent }
        while difference != 0 {
            // The remainder wins a tie, because it is the last subset.
            let largest = others.indices.reversed().filter { others[$0].percent > 0 }.max {
                others[$0].rank(toTake: difference > 0) < others[$1].rank(toTake: difference > 0)
            }
            guard let largest else { throw noReceiver(for: changes, values) }
            let part = max(difference, -others[largest].percent)
            others[largest].percent += part
            difference -= part
        }
        guard let split = Split(by: key, changes.shares + Self.fitted(others, beside: changes))
        else {
            throw Conflict(
                cause: "a split has at most \(Self.sharesMax) values, and none of the present "
                    + "ones can go: replace the split with split set")
        }
        return split
    }

    private var remainder: Int64 { percents[shares.count] }

    /// The remainder is the last. It loses its percentage with its last instances.
    private func others(than changes: Split, _ values: Set<ArraySlice<UInt8>>) -> [Other] {
        let unnamed = values.filter { subset(ofValue: $0) == shares.count }
        let staysUnnamed = unnamed.contains { !changes.names($0) }
        return shares.filter { !changes.names($0.value[...].trimmed) }.map {
            Other(
                value: $0.value, percent: $0.percent,
                hasInstances: values.contains($0.value[...].trimmed))
        } + [
            Other(
                value: nil, percent: staysUnnamed || unnamed.isEmpty ? remainder : 0,
                hasInstances: staysUnnamed)
        ]
    }

    /// Makes room by dropping values at 0 %, if their instances stay out without a name.
    private static func fitted(_ others: [Other], beside changes: Split) -> [Share] {
        var named = others.dropLast()
        while named.count + changes.shares.count > sharesMax, others.last?.percent == 0,
            let index = named.firstIndex(where: { $0.percent == 0 })
        {
            named.remove(at: index)
        }
        return named.compactMap { other in
            other.value.map { Share(value: $0, percent: other.percent) }
        }
    }

    private func noReceiver(for changes: Split, _ values: Set<ArraySlice<UInt8>>)
        -> Conflict
    {
        let candidates = values.filter { !$0.isEmpty && !changes.names($0) }
            .map { String(decoding: $0, as: UTF8.self) }.sorted().prefix(Self.sharesMax)
        return Conflict(
            cause: "no other \(key.name) has requests, so none can take the other "
                + "\(changes.remainder) %: name the one that gets them too"
                + (candidates.isEmpty ? "" : " (the app has \(candidates.joined(separator: ", ")))")
        )
    }
}
