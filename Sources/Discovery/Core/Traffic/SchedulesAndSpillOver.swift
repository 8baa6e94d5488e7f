/// How schedules are written for this node's clients.
package struct ScheduleFormat: Sendable {
    package typealias Encoder = @Sendable ([ZoneSchedule.Rule], _ remark: [UInt8]) -> [UInt8]

    /// Tells operators which clients can read it.
    let name: String
    let encode: Encoder
    /// Whether the Go SDK reads this shape; see `GoSDKLimit`.
    let isForGoSDK: Bool
    /// False unless the operator has said which shape the clients read.
    let isChosen: Bool

    package init(
        name: String = "", isForGoSDK: Bool = false, isChosen: Bool = true,
        encode: @escaping Encoder = { _, _ in [] }
    ) {
        self.isChosen = isChosen
        (self.name, self.isForGoSDK, self.encode) = (name, isForGoSDK, encode)
    }
}

/// A zone of an app that has instances which take traffic.
struct ZoneWeight: Equatable {
    let name: [UInt8]
    /// The sum of the weights that count: those of healthy instances, if the app has one.
    let weight: Int64
    /// See `ZoneGroup.listedWeight`.
    let listedWeight: Int64

    /// `capacity`: see `SplitWeights.capacity`.
    init(
        name: [UInt8], weight: Int64, capacity: Int64 = ZoneGroup.fullCapacity,
        listedWeight: Int64 = 0
    ) {
        (self.name, self.listedWeight) = (name, listedWeight)
        let whole = Int128(ZoneGroup.fullCapacity)
        let scaled = Int64((Int128(weight) * Int128(capacity) + whole / 2) / whole)
        self.weight = max(weight.signum(), scaled)
    }
}

/// All that decides the schedule of an app, besides its instances. The schedule is a function of
/// both alone, so nodes agree on it, and it has no state that could oscillate.
///
/// Clients are shown only the shares that lead somewhere. The Go SDK panics on a zone without
/// instances, kratos on an entry with only such zones, and both call a zone whose weight is 0.
struct Steering: Equatable {
    var file: ZoneSchedule?
    /// The shares that operators have given. Each replaces the file's rule for the same caller.
    var rules: [ZoneSchedule.Rule] = []
    /// Percent; 0: off.
    var spillOver: Int64 = 0

    /// The shares of a rule that spills add up to about this.
    private static let whole: Int64 = 1_000

    /// Nil if nothing is to be shown.
    func schedule(for zones: [ZoneWeight], _ format: ScheduleFormat) -> ZoneSchedule? {
        var all = (file?.rules ?? []).filter { old in !rules.contains { $0.caller == old.caller } }
        all += rules
        if zones.contains(where: { $0.weight == 0 }) { all = all.map { Self.avoid(zones, $0) } }
        let kept = keptParts(of: zones)
        if !kept.isEmpty { all = spill(all, zones, kept) }
        if all.isEmpty, file == nil { return nil }
        let (remark, names) = (file?.remark ?? [], Set(zones.map(\.name)))
        let (isGuessed, isArray) = (file == nil && !format.isChosen, file?.arrayRules != nil)
        return ZoneSchedule(rules: all, remark: remark, isShapeGuessed: isGuessed, isArray: isArray)
        { sorted in
            sorted.map { rule in
                ZoneSchedule.Rule(
                    caller: rule.caller,
                    shares: rule.shares.filter { $0.weight > 0 && names.contains($0.zone) })
            }
            .filter { !$0.shares.isEmpty }
            .map { format.isForGoSDK || isArray ? GoSDKLimit.fitting($0, zones) : $0 }
        } encoded: {
            format.encode($0, remark)
        }
    }

    /// Takes the shares away from the zones without weight. A rule that leads nowhere then would
    /// send its callers to just such a zone, unless their own has weight. So it names the others.
    private static func avoid(_ zones: [ZoneWeight], _ rule: ZoneSchedule.Rule) -> ZoneSchedule.Rule
    {
        let weighty = zones.filter { $0.weight > 0 }.map(\.name)
        var shares = rule.shares.filter { share in
            share.weight == 0 || !zones.contains { $0.name == share.zone && $0.weight == 0 }
        }
        if !weighty.contains(rule.caller),
            !shares.contains(where: { $0.weight > 0 && weighty.contains($0.zone) })
        {
            let open = weighty.filter { zone in !shares.contains { $0.zone == zone } }
            shares += (open.isEmpty ? weighty : open).map { .init(zone: $0, weight: 1) }
        }
        return ZoneSchedule.Rule(caller: rule.caller, shares: shares)
    }

    /// The zones that spill, with the part of their requests that they keep, in `whole`. The part
    /// grows to all of them at the mark, so crossing it moves no traffic at once.
    func keptParts(of zones: [ZoneWeight]) -> [[UInt8]: Int64] {
        guard spillOver > 0, (2...OperatorRule.zonesMax).contains(zones.count) else { return [:] }
        let mark = zones.reduce(Int128(0)) { $0 + Int128($1.weight) } * Int128(spillOver)
        let count = zones.count { $0.weight > 0 }
        var parts: [[UInt8]: Int64] = [:]
        for zone in zones where count > 0 {
            let own = Int128(zone.weight) * Int128(100 * Self.whole) * Int128(count)
            let part = (own + mark - 1) / mark
            if part < Int128(Self.whole) { parts[zone.name] = Int64(part) }
        }
        return parts
    }

    /// A caller whose rule leads nowhere uses its own zone, as one without a rule does.
    private func spill(
        _ rules: [ZoneSchedule.Rule], _ zones: [ZoneWeight], _ kept: [[UInt8]: Int64]
    ) -> [ZoneSchedule.Rule] {
        let names = Set(zones.map(\.name))
        let unruled = kept.keys.filter { zone in !rules.contains { $0.caller == zone } }
        return (rules + unruled.map { ZoneSchedule.Rule(caller: $0, shares: []) }).map { rule in
            var shares = rule.shares.filter { $0.weight > 0 && names.contains($0.zone) }
            if shares.isEmpty { shares = [ZoneSchedule.Share(zone: rule.caller, weight: 1)] }
            guard shares.contains(where: { kept[$0.zone] != nil }) else { return rule }
            let closed = rule.shares.filter { $0.weight == 0 }
            let open = zones.filter { zone in !closed.contains { $0.zone == zone.name } }
            return ZoneSchedule.Rule(
                caller: rule.caller, shares: closed + Self.spill(shares, to: open, kept))
        }
    }

    /// Each zone gets what the others spill, in proportion to its weight among their receivers.
    private static func spill(
        _ shares: [ZoneSchedule.Share], to open: [ZoneWeight], _ kept: [[UInt8]: Int64]
    ) -> [ZoneSchedule.Share] {
        // Fixed point: the sum of an app's weights has 55 bits at most.
        let one = Int128(1) << 80
        let total = shares.reduce(Int128(0)) { $0 + Int128($1.weight) }
        let sum = open.reduce(Int128(0)) { $0 + Int128($1.weight) }
        let parts = open.map { zone -> (kept: Int128, spilledPerWeight: Int128) in
            let share = Int128(shares.first { $0.zone == zone.name }?.weight ?? 0)
            let fraction = ((share << 40) / total) << 40
            guard sum > Int128(zone.weight), let keeps = kept[zone.name] else {
                return (fraction * Int128(whole), 0)
            }
            let spilled = fraction * Int128(whole - keeps)
            return (fraction * Int128(keeps), spilled / (sum - Int128(zone.weight)))
        }
        let spilled = parts.reduce(0) { $0 + $1.spilledPerWeight }
        return zip(open, parts).compactMap { zone, part in
            let share = part.kept + Int128(zone.weight) * (spilled - part.spilledPerWeight)
            let rounded = Int64((share + one / 2) / one)
            return share > 0 ? .init(zone: zone.name, weight: max(1, rounded)) : nil
        }
    }
}
