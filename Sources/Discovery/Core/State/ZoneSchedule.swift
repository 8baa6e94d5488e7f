/// To which zones the callers of each zone send their requests, for one application. It comes
/// from a file of this node or from `Steering`, and clients see it beside the instances.
package struct ZoneSchedule: Equatable, Sendable {
    /// A zone with instances, and its part of a caller's requests. 0: no requests.
    package struct Share: Equatable, Sendable {
        package let zone: [UInt8]
        /// At least 0.
        package let weight: Int64

        package init(zone: [UInt8], weight: Int64) {
            self.zone = zone
            self.weight = weight
        }
    }

    /// How the requests of callers in one zone are shared out.
    package struct Rule: Equatable, Sendable {
        package let caller: [UInt8]
        /// Sorted by zone, each once.
        package let shares: [Share]

        package init(caller: [UInt8], shares: [Share]) {
            self.caller = caller
            self.shares = shares
        }
    }

    /// Sorted by caller, each once.
    package let rules: [Rule]
    /// A free text of the operator about the schedule.
    package let remark: [UInt8]
    /// The JSON that clients are shown, in the shape that this node's clients read.
    package let encoded: [UInt8]
    /// Whether no operator has vouched for that shape, by a setting or by a file.
    package let isShapeGuessed: Bool
    /// The shown rules, if clients that may read either shape get an array in place of `encoded`.
    /// That holds if the file is written as an array, and no setting has chosen a shape.
    package let arrayRules: [Rule]?
    /// A hash of the rules, the remark and what clients are shown, whatever shape is set.
    let digest: UInt64

    /// Rules and shares may have any order. If several name the same zone, the last counts.
    /// `showing` picks what clients see of the sorted rules.
    package init(
        rules: [Rule], remark: [UInt8] = [], isShapeGuessed: Bool = false, isArray: Bool = false,
        showing: ([Rule]) -> [Rule] = { $0 }, encoded: (_ shown: [Rule]) -> [UInt8]
    ) {
        let sorted = ZoneSchedule.last(of: rules, by: \.caller).map { rule in
            Rule(
                caller: rule.caller, shares: ZoneSchedule.last(of: rule.shares, by: \.zone))
        }
        self.rules = sorted
        (self.remark, self.isShapeGuessed) = (remark, isShapeGuessed)
        let shown = showing(sorted)
        self.encoded = encoded(shown)
        arrayRules = isArray ? shown : nil
        let start = ByteHash.common.wide(remark.span) ^ (isShapeGuessed ? 1 : 0) ^ (isArray ? 2 : 0)
        let whole = Self.digest(of: sorted, after: start)
        digest = shown == sorted ? whole : Self.digest(of: shown, after: whole)
    }

    private static func digest(of rules: [Rule], after start: UInt64) -> UInt64 {
        var digest = start
        for rule in rules {
            digest = ByteHash.join(digest, ByteHash.common.wide(rule.caller.span))
            for share in rule.shares {
                digest = ByteHash.join(digest, ByteHash.common.wide(share.zone.span))
                digest = ByteHash.join(digest, UInt64(bitPattern: share.weight))
            }
            digest = ByteHash.join(digest, UInt64(rule.shares.count))
        }
        // Clients are shown a schedule without rules too, so it must differ from no schedule.
        return ByteHash.join(digest, UInt64(rules.count))
    }

    /// A digest that differs between two applications, even if their rules are the same.
    package func digest(of app: AppKey) -> UInt64 {
        ByteHash.join(ByteHash.common.wide(app.packed.span), digest)
    }

    /// The rule for callers in this zone.
    func rule(for caller: [UInt8]) -> Rule? { rules.first { $0.caller == caller } }

    /// The share of each zone, 0 if the caller's rule does not name it; nil without such a rule.
    func shares(from caller: [UInt8], to zones: some Sequence<[UInt8]>) -> [Int64]? {
        guard let shares = rule(for: caller)?.shares else { return nil }
        return zones.map { zone in shares.first { $0.zone == zone }?.weight ?? 0 }
    }

    private static func last<Element>(
        of elements: [Element], by name: KeyPath<Element, [UInt8]>
    ) -> [Element] {
        // The sort is stable, so of the elements with one name, the last comes last.
        let sorted = elements.sorted { $0[keyPath: name].precedes($1[keyPath: name]) }
        return sorted.indices.compactMap { index in
            let next = sorted.dropFirst(index + 1).first
            return next?[keyPath: name] == sorted[index][keyPath: name] ? nil : sorted[index]
        }
    }
}
