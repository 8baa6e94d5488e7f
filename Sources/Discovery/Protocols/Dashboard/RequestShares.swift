internal import DiscoveryCore
internal import DiscoveryWire

/// Where the requests for an app go, for callers in its zones, in the zones of the nodes, and in
/// the zones that its schedule names.
struct RequestShares {
    private struct Caller {
        let zone: String
        let isScheduled: Bool
        let weights: [InstanceKey: Int64]
        /// At least 1.
        let total: Int64
    }

    /// Each zone of callers costs a pass over the app's instances.
    private static let callersMax = 8
    private static let subsetsMax = 12

    private var callers: [Caller] = []
    private let nodeZones: Set<String>

    init(_ view: AppView?, zones: some Sequence<String>, nodeZones: Set<String>) {
        self.nodeZones = nodeZones
        guard let view else { return }
        let named = (view.schedule?.rules ?? []).map { String(decoding: $0.caller, as: UTF8.self) }
        let all = nodeZones.sorted() + Set(zones).union(named).subtracting(nodeZones).sorted()
        callers = all.prefix(Self.callersMax).sorted().map { zone in
            let balanced = view.balanced(for: Array(zone.utf8))
            let weights = Dictionary(balanced.rows.map { ($0.instance.key, $0.weight) }) { $1 }
            return Caller(
                zone: zone, isScheduled: balanced.basis == .schedule, weights: weights,
                total: max(1, weights.values.reduce(0, +)))
        }
    }

    /// Also true if the instance's zone is beyond `callersMax`, where its own callers may be.
    func isCalled(_ key: InstanceKey) -> Bool {
        let zone = String(decoding: key.packed[key.zone.range], as: UTF8.self)
        return callers.contains { $0.weights[key] != nil } || !callers.contains { $0.zone == zone }
    }

    /// Whether the instance is in a zone with nodes, or is called from such a zone.
    func isNearNodes(_ key: InstanceKey) -> Bool {
        nodeZones.contains(String(decoding: key.packed[key.zone.range], as: UTF8.self))
            || callers.contains { nodeZones.contains($0.zone) && $0.weights[key] != nil }
    }

    /// Pairs of a zone of callers and the instance's share of their requests, in millionths.
    func of(_ key: InstanceKey) -> JSONTree {
        .list(
            callers.compactMap { caller in
                caller.weights[key].map {
                    .list([.text(caller.zone), .integer($0 * 1_000_000 / caller.total)])
                }
            })
    }

    /// For each zone of callers, the shares of the app's zones, in thousandths.
    var byZone: JSONTree {
        .list(
            callers.map { caller in
                var weights: [String: Int64] = [:]
                for (key, weight) in caller.weights {
                    let name = String(decoding: key.packed[key.zone.range], as: UTF8.self)
                    weights[name, default: 0] += weight
                }
                return .record([
                    "from": .text(caller.zone), "bySchedule": .boolean(caller.isScheduled),
                    "to": .list(
                        weights.sorted { $0.key < $1.key }.map { name, weight in
                            .list([.text(name), .integer(weight * 1000 / caller.total)])
                        }),
                ])
            })
    }

    /// For each zone of callers, the share of each version, in thousandths. Under a split by
    /// metadata, the values of that key stand in for the versions.
    func bySubset(of instances: [Instance], _ split: Split?) -> JSONTree {
        let keys = Dictionary(grouping: instances) { instance in
            let value = split?.value(of: instance.content) ?? instance.content.effectiveVersion
            return String(decoding: value, as: UTF8.self)
        }.mapValues { $0.map(\.key) }
        let largest = keys.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
        let shown = largest.prefix(Self.subsetsMax).sorted { $0.key < $1.key }
        let rows = callers.map { caller in
            let shares = shown.map { _, keys in
                let sum = keys.reduce(0) { $0 + (caller.weights[$1] ?? 0) }
                return JSONTree.integer((sum * 1000 + caller.total / 2) / caller.total)
            }
            return JSONTree.record(["from": .text(caller.zone), "shares": .list(shares)])
        }
        return .record([
            "by": .text(String(decoding: (split?.key ?? .version).text, as: UTF8.self)),
            "values": .list(shown.map { .text($0.key) }), "rows": .list(rows),
        ])
    }
}
