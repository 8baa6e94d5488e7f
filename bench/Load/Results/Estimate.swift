/// The middle value; of an even count the mean of the middle two. 0 of none.
func median(_ values: [Double]) -> Double {
    let sorted = values.sorted()
    guard !sorted.isEmpty else { return 0 }
    let middle = sorted.count / 2
    return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
}

/// The median of samples, with its 95 % confidence interval.
struct Estimate {
    let value: Double
    let interval: ClosedRange<Double>

    /// The number of samples below the true median is binomial, whatever their distribution, so
    /// two ranks bound it. Fewer than six samples give their whole range, with less confidence.
    init(_ samples: [Double]) {
        let (sorted, count) = (samples.isEmpty ? [0] : samples.sorted(), max(1, samples.count))
        let rank = max(1, Int((Double(count + 1) - 1.96 * Double(count).squareRoot()) / 2))
        value = median(sorted)
        interval = sorted[rank - 1]...sorted[count - rank]
    }

    var text: String {
        let places = value < 2 ? 3 : value < 10 ? 2 : 1
        let ends = [interval.lowerBound, interval.upperBound].map { decimal($0, places: places) }
        return "\(decimal(value, places: places)) (\(ends[0])..\(ends[1]))"
    }

    func verdict(atLeast goal: Double) -> Verdict {
        interval.lowerBound >= goal ? .reached : interval.upperBound < goal ? .missed : .undecided
    }

    func verdict(atMost goal: Double) -> Verdict {
        interval.upperBound <= goal ? .reached : interval.lowerBound > goal ? .missed : .undecided
    }
}
