import TestSupport
import Testing

@testable import DiscoveryCore

/// What the Go SDK, kratos v0.6 and Spring make of a list, computed as their sources do.
struct ClientModelTests {
    private let node = TestNode()
    private let zones = (1...7).map { "z\($0)" }

    /// The entries as a client gets them: `CALLER ZONE=SHARE …`, one in each line.
    private func useShape(forGoSDK: Bool) {
        node.node.registry.traffic.format = ScheduleFormat(isForGoSDK: forGoSDK) { rules, _ in
            rules.flatMap { rule in
                rule.caller + rule.shares.flatMap { [0x20] + $0.zone + "=\($0.weight)".utf8 } + [
                    0x0A
                ]
            }
        }
    }

    private func entries(in view: AppView) -> [String: [String: Int64]] {
        let lines = String(decoding: view.schedule?.encoded ?? [], as: UTF8.self).split(
            separator: "\n")
        return Dictionary(
            uniqueKeysWithValues: lines.map { line in
                let words = line.split(separator: " ")
                let shares = words.dropFirst().map { $0.split(separator: "=") }
                return (
                    String(words[0]),
                    Dictionary(
                        uniqueKeysWithValues: shares.map { (String($0[0]), Int64($0[1]) ?? 0) })
                )
            })
    }

    private func zone(of instance: Instance) -> String {
        String(decoding: instance.key.packed[instance.key.zone.range], as: UTF8.self)
    }

    /// `UseScheduler`. Nil if it panics or overflows.
    private func goSDK(_ entry: [String: Int64], _ listed: [Instance]) -> [InstanceKey: Double]? {
        let sums = Dictionary(grouping: listed, by: zone).mapValues {
            $0.reduce(0) { $0 + $1.weight }
        }
        var weights: [InstanceKey: Double] = [:]
        for (name, share) in entry {
            var product = share
            for other in entry.keys {
                guard let sum = sums[other],
                    case (let next, false) = product.multipliedReportingOverflow(by: sum)
                else { return nil }
                product = next
            }
            for instance in listed where zone(of: instance) == name {
                weights[instance.key] = Double(product / (sums[name] ?? 1) * instance.weight)
            }
        }
        return weights
    }

    /// The largest difference between an instance's two parts of the requests.
    private func distance(_ one: [InstanceKey: Double], _ other: [InstanceKey: Double]) -> Double {
        let totals = [one, other].map { $0.values.reduce(0, +) }
        return Set(one.keys).union(other.keys).map {
            abs((one[$0] ?? 0) / totals[0] - (other[$0] ?? 0) / totals[1])
        }.max() ?? 0
    }

    private func change(_ random: inout SplitMix64, in zones: [String]) {
        func pick<Item>(_ items: [Item]) -> Item { items[Int(random.next() % UInt64(items.count))] }
        let (app, zone, host) = (appKey("a.b"), pick(zones), "h\(pick([0, 1, 2]))")
        let shares = zones.compactMap { name in
            pick([Int64?.none, 0, 1, 7, 1_000_000]).map {
                ZoneSchedule.Share(zone: Array(name.utf8), weight: $0)
            }
        }
        switch random.next() % 14 {
        case 0:
            node.steer(.split(app), pick([.split(["2": pick([0, 5, 50])]), .end]), isForced: true)
        case 1: node.steer(.warmUp(app), pick([.warmUp(60), .end]), isForced: true)
        case 2: node.steer(.zone(zone), pick([.forAnHour, .end]), isForced: true)
        case 3: node.steer(.spillOver(app), pick([.percent(90), .percent(50), .end]))
        case 4, 5:
            node.schedule("a.b", pick([[.init(caller: Array(zone.utf8), shares: shares)], nil]))
        case 6: _ = node.draining(host, zone: zone, isForced: true)
        case 7: _ = node.cancel(host, zone: zone)
        default:
            _ = node.register(
                host, zone: zone, release: pick(["1", "2"]),
                metadata: [("weight", pick(["10", "100", "3000"]))])
        }
        node.wait(10 * TimeSpan.millisecond)
    }

    @Test(arguments: 0..<16 as Range<UInt64>)
    func `no list crashes a client, and the weights are those of balance`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let (isForGoSDK, zones) = (seed % 4 != 0, Array(zones.prefix(2 + Int(seed % 6))))
        useShape(forGoSDK: isForGoSDK)
        for _ in 0..<150 {
            change(&random, in: zones)
            guard let view = node.balance()?.view, !view.instances.isEmpty else { continue }
            let byZone = Dictionary(grouping: view.instances, by: zone)
            for (caller, entry) in entries(in: view) {
                // kratos panics without an instance in any zone of the entry, the Go SDK in one.
                #expect(!entry.isEmpty && entry.allSatisfy { byZone[$0] != nil && $1 > 0 })
                guard isForGoSDK else { continue }
                let computed = try #require(goSDK(entry, view.instances), "\(entry)")
                let rule = try #require(view.schedule?.rule(for: Array(caller.utf8)))
                let app = try #require(node.node.appIndex)
                guard GoSDKLimit.isAccurate(rule, node.node.registry.apps[Int(app)].zoneWeights)
                else { continue }
                let rows = view.balanced(for: Array(caller.utf8)).rows
                let balanced = Dictionary(
                    uniqueKeysWithValues: rows.map { ($0.instance.key, Double($0.weight)) })
                #expect(distance(computed, balanced) <= 0.012, "\(entry)")
            }
            // Spring reads the reduced weights as 32 bits, and builds a list of their sum.
            for instances in byZone.values {
                let read = instances.map {
                    ($0.key, Double($0.shapedWeight?.reduced ?? $0.ownWeight))
                }
                let computed = instances.map { ($0.key, Double($0.weight)) }
                #expect(read.allSatisfy { (1...Double(Int32.max)).contains($1) })
                #expect(
                    distance(
                        Dictionary(uniqueKeysWithValues: read),
                        Dictionary(uniqueKeysWithValues: computed)) <= 0.01)
            }
        }
    }

    @Test func `a rule warns if the Go SDK gets coarse shares, and if it empties a zone`() {
        useShape(forGoSDK: true)
        for (zone, weight) in zip(zones, [1_000, 4_000, 4_000, 4_000, 4_000]) {
            _ = node.register("h", zone: zone, metadata: [("weight", "\(weight)")])
        }
        func warnings(_ subject: OperatorRule.Subject, _ rule: OperatorRule) -> String {
            node.steer(subject, rule, isDryRun: true)?.trafficReport?.effect.warnings.joined()
                ?? "?"
        }
        #expect(warnings(.spillOver(appKey("a.b")), .percent(80)).contains("would overflow"))
        #expect(warnings(.shares(from: "z1"), .shares(["z1": 3, "z2": 1])) == "")
        #expect(warnings(.zone("z1"), .forAnHour).contains("the Python SDK gets an empty list"))
    }
}

extension Node {
    fileprivate var appIndex: AppIndex? {
        let key = appKey("a.b").packed
        return registry.findApp(key.span)
    }
}
