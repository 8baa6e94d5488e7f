/// Shares out the requests of a caller among the instances of an application.
///
/// The rule is that of the Go SDK of bilibili/discovery: the zones divide the requests as the
/// schedule says, and within a zone the instances divide them by their own weights. Take an
/// instance of weight w in a zone whose weights sum up to W. If the zone has a share of s, and the
/// shares of all zones with instances sum up to S, the instance gets s/S × w/W of the requests.
///
/// That is exact as long as whole numbers up to `weightMax` can express it. Otherwise the largest
/// weight is `weightMax`, and the others are rounded in proportion, to 1 at least.
package enum Balancing {
    /// A zone with instances in it.
    package struct Zone: Equatable, Sendable {
        /// The part of the requests that the zone gets, at least 0.
        package var share: Int64
        /// The instances' own weights, each above 0.
        package var weights: [Int64]

        package init(share: Int64, weights: [Int64]) {
            self.share = share
            self.weights = weights
        }
    }

    /// Clients keep weights in signed integers of 32 bits, nginx among them.
    package static let weightMax = Int64(Int32.max)
    /// The weight if the metadata has none, or 0, or no whole number. As in the Go SDK.
    package static let weightUsual: Int64 = 10

    /// The instances' final weights, in the order given; without a common divisor, unless they were
    /// rounded. 0 in zones without a share; all 0 if no zone has one.
    package static func weights(of zones: [Zone]) -> [[Int64]] {
        exactWeights(of: zones) ?? roundedWeights(of: zones)
    }

    // MARK: Which instances to use

    /// The rule by which a caller's instances are chosen.
    package enum Basis: Equatable, Sendable {
        /// The schedule has a rule for the caller's zone.
        case schedule
        /// There is no rule, or no instance in the zones that the rule names: the caller uses the
        /// instances of its own zone.
        case ownZone
        /// The caller's own zone has no instance either, so the caller uses all instances.
        case allZones
    }

    /// The final weights with which a caller uses the instances; 0 means not at all. `zones`: the
    /// instances' own weights, each above 0. `shares`: the share of each zone by the rule for the
    /// caller, nil without a rule. `own`: the index of the caller's own zone in `zones`.
    package static func weights(
        of zones: [[Int64]], shares: [Int64]?, own: Int?
    ) -> (basis: Basis, finals: [[Int64]]) {
        if let shares {
            let finals = weights(of: zip(zones, shares).map { Zone(share: $1, weights: $0) })
            if finals.contains(where: { $0.contains { $0 > 0 } }) { return (.schedule, finals) }
        }
        if let own, !zones[own].isEmpty {
            var finals = zones.map { $0.map { _ in Int64(0) } }
            finals[own] = unscheduled(zones[own])
            return (.ownZone, finals)
        }
        var all = unscheduled(Array(zones.joined()))[...]
        return (
            .allZones,
            zones.map { zone in
                defer { all = all.dropFirst(zone.count) }
                return Array(all.prefix(zone.count))
            }
        )
    }

    /// The weights where no schedule applies: as they are, unless one is too large.
    private static func unscheduled(_ weights: [Int64]) -> [Int64] {
        if weights.allSatisfy({ $0 <= weightMax }) { return weights }
        return self.weights(of: [Zone(share: 1, weights: weights)])[0]
    }

    /// An instance's own weight, read from the text in its metadata.
    package static func weight(_ text: Span<UInt8>) -> Int64 { validWeight(text) ?? weightUsual }

    /// Nil unless the text is a whole number above 0.
    package static func validWeight(_ text: Span<UInt8>) -> Int64? {
        var weight: Int64 = 0
        let isSigned = text.count > 1 && text[0] == UInt8(ascii: "+")
        for index in (isSigned ? 1 : 0)..<text.count {
            let digit = Int64(text[index]) - 48
            guard digit >= 0, digit <= 9 else { return nil }
            let (tens, isOver) = weight.multipliedReportingOverflow(by: 10)
            let (sum, isSumOver) = tens.addingReportingOverflow(digit)
            if isOver || isSumOver { return nil }
            weight = sum
        }
        return weight > 0 ? weight : nil
    }

    // MARK: Exactly

    /// The final weight of an instance is share/W × its own weight, where W is the sum of all
    /// weights in its zone. To make them whole numbers, all are multiplied by the least common
    /// denominator of the fractions share/W. Nil if one is above `weightMax`, or if an intermediate
    /// result overflows.
    ///
    /// Shares, and the weights of each zone, are divided by their common divisor first. That keeps
    /// the intermediate results small enough wherever the final weights fit.
    private static func exactWeights(of zones: [Zone]) -> [[Int64]]? {
        let parts = reduced(zones)
        var factors: [(numerator: Int64, denominator: Int64)] = []
        var common: Int64 = 1
        for zone in parts {
            if zone.share == 0 || zone.weights.isEmpty {
                factors.append((0, 1))
                continue
            }
            guard let sum = sum(zone.weights), sum > 0 else { return nil }
            let divisor = greatestCommonDivisor(zone.share, sum)
            factors.append((zone.share / divisor, sum / divisor))
            let missing = sum / divisor / greatestCommonDivisor(common, sum / divisor)
            guard let product = product(common, missing) else { return nil }
            common = product
        }
        var weights: [[Int64]] = []
        for (zone, factor) in zip(parts, factors) {
            guard let factor = product(factor.numerator, common / factor.denominator)
            else { return nil }
            var finals: [Int64] = []
            finals.reserveCapacity(zone.weights.count)
            for weight in zone.weights {
                guard let final = product(weight, factor), final <= weightMax else { return nil }
                finals.append(final)
            }
            weights.append(finals)
        }
        return weights
    }

    /// The same proportions in smaller numbers.
    private static func reduced(_ zones: [Zone]) -> [Zone] {
        let divisor = zones.reduce(Int64(0)) { divisor, zone in
            zone.weights.isEmpty ? divisor : greatestCommonDivisor(divisor, zone.share)
        }
        return zones.map { zone in
            let common = zone.weights.reduce(Int64(0)) { greatestCommonDivisor($0, $1) }
            return Zone(
                share: zone.weights.isEmpty ? 0 : zone.share / max(1, divisor),
                weights: common > 1 ? zone.weights.map { $0 / common } : zone.weights)
        }
    }

    private static func sum(_ weights: [Int64]) -> Int64? {
        var sum: Int64 = 0
        for weight in weights {
            let (next, isOver) = sum.addingReportingOverflow(weight)
            if isOver { return nil }
            sum = next
        }
        return sum
    }

    private static func product(_ one: Int64, _ other: Int64) -> Int64? {
        let (product, isOver) = one.multipliedReportingOverflow(by: other)
        return isOver ? nil : product
    }

    /// The greatest common divisor of two numbers that are not negative.
    package static func greatestCommonDivisor(_ one: Int64, _ other: Int64) -> Int64 {
        var (one, other) = (one, other)
        while other != 0 { (one, other) = (other, one % other) }
        return one
    }

    // MARK: Rounded

    /// The final weights, scaled so that the largest is `weightMax`. No number here reaches 2^128:
    /// shares are shifted to 32 bits, the weights of a zone down until their sum has 64, and 31
    /// bits more keep the parts of a million instances distinct.
    private static func roundedWeights(of zones: [Zone]) -> [[Int64]] {
        let largestShare = zones.reduce(0) { $1.weights.isEmpty ? $0 : max($0, $1.share) }
        let shift = 32 - (Int64.bitWidth - largestShare.leadingZeroBitCount)
        let parts = zones.map { zone in
            let sum = zone.weights.reduce(UInt128(0)) { $0 + UInt128($1) }
            let excess = max(0, 64 - sum.leadingZeroBitCount)
            let share = UInt128(zone.share) << shift
            return zone.weights.map { weight in
                (share * (UInt128(weight) >> excess) << 31) / max(1, sum >> excess)
            }
        }
        let largest = parts.reduce(UInt128(0)) { $1.reduce($0, max) }
        return zip(zones, parts).map { zone, parts in
            if zone.share == 0 || largest == 0 { return parts.map { _ in 0 } }
            return parts.map { part in
                max(1, Int64((part * UInt128(weightMax) + largest / 2) / largest))
            }
        }
    }
}
