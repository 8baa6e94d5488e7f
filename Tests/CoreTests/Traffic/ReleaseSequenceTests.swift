import TestSupport
import Testing

@testable import DiscoveryCore

/// Draws sequences of deploys, restarts, failures, drains and rules in three zones.
struct ReleaseSequenceTests {
    @Test(.slow, arguments: UInt64(1)...24)
    func `previews hold, 0 percent holds, and new processes warm up`(seed: UInt64) {
        let release = Release(seed: seed)
        for _ in 0..<60 { release.step() }
        #expect(release.previewCount > 0 && release.warmUpCount > 0)
    }
}

private final class Release {
    private struct Process {
        let zone: String
        var version: String
        var isAlive = true
        /// Whether the process has not been listed yet.
        var isCold = true
        var hasRestarted = false
    }

    private static let (zones, versions) = (["sh001", "x", "y"], ["1", "2", "3", "4"])

    private let rig = CheckRig()
    private let split = OperatorRule.Subject.split(appKey("a.b"))
    private var random: SplitMix64
    private var processes: [String: Process] = [:]
    private var lastLook = WallTime.epoch
    private(set) var (previewCount, warmUpCount) = (0, 0)

    private var node: TestNode { rig["d1"] }
    private var instances: [Instance] { node.node.held(appKey("a.b"))?.instances ?? [] }

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        // An instance that a node meets soon after an empty start counts as warm.
        rig.cluster.wait(2 * TimeSpan.minute)
        node.steer(.envWarmUp(Array("dev".utf8)), .warmUp(3_600), isForced: true)
        for _ in 0..<4 { deploy() }
        checkWarmUps()
    }

    func step() {
        let host = pick(processes.keys.sorted())
        switch random.next() % 12 {
        case 0, 1: deploy()
        case 2: restart(host)
        case 3: processes[host]?.isAlive.toggle()
        case 4: _ = node.draining(host, isForced: true)
        case 5: _ = node.undraining(host)
        case 6: node.steer(.zone(pick(Self.zones)), pick([.forAnHour, .end, .end]))
        case 7 where processes.count > 1:
            _ = node.cancel(host, zone: processes.removeValue(forKey: host)?.zone ?? "")
        default: giveSplit()
        }
        for _ in 0..<pick([1, 1, 1, 6]) {
            rig.run(seconds: 1) {
                for (host, process) in processes.sorted(by: { $0.key < $1.key })
                where process.isAlive {
                    _ = node.renew(host, zone: process.zone)
                }
                checkWarmUps()
            }
            checkWarmUps()
        }
        if node.node.isTrafficSettled { checkZeroPercent() }
    }

    private func pick<Item>(_ items: [Item]) -> Item {
        items[Int(random.next() % UInt64(items.count))]
    }

    private func deploy() {
        start(
            "h\(random.next() % 10_000)",
            Process(zone: pick(Self.zones), version: pick(Self.versions)))
    }

    /// The first restart of an instance may leave it as it is. Any other patches it in place.
    private func restart(_ host: String) {
        guard let old = processes[host] else { return }
        let version = pick(Self.versions.filter { !old.hasRestarted || $0 != old.version })
        start(host, Process(zone: old.zone, version: version, hasRestarted: true))
    }

    private func start(_ host: String, _ process: Process) {
        processes[host] = process
        lastLook = node.now.wall
        _ = node.register(
            host, zone: process.zone, addrs: ["http://\(host):80"], release: process.version,
            metadata: [("discovery.lease", "1h"), ("discovery.check", "ttl=3s")])
    }

    private func giveSplit() {
        var rule = OperatorRule(length: OperatorRule.endless)
        let named = Array(pick(Self.versions).utf8)
        rule.split = Split(by: .version, [.init(value: named, percent: pick([0, 0, 5, 40, 100]))])
        let (old, isUpdate) = (node.splitInForce, pick([true, true, false]))
        let outcome =
            isUpdate
            ? node.update(rule, isForced: true)
            : node.steer(split, pick([rule, rule, .end]), isForced: true)
        guard let effect = outcome?.trafficReport?.effect.split else {
            return #expect(node.splitInForce == old)
        }
        previewCount += 1
        for row in effect.values {
            #expect(abs(row.after - permille(of: row.value ?? [], in: row.zone)) <= 1, "\(row)")
        }
        guard isUpdate, let old, let new = node.splitInForce else { return }
        for version in Self.versions.map({ Array($0.utf8)[...] }) where version != named[...] {
            let percents = [old, new].map { $0.percents[$0.subset(ofValue: version)] }
            #expect(percents[0] > 0 || percents[1] == 0, "\(old.text) became \(new.text)")
        }
    }

    private func permille(of version: [UInt8], in zone: [UInt8]) -> Int64 {
        let listed = instances.filter {
            $0.status == .up && $0.key.packed.copy($0.key.zone) == zone
        }
        let own = listed.filter { $0.content.programVersion.elementsEqual(version) }
        let sums = [own, listed].map { $0.reduce(0) { $0 + $1.weight } }
        return sums[0] * 1_000 / max(1, sums[1])
    }

    private func checkZeroPercent() {
        guard let split = node.splitInForce else { return }
        let isOut = { (instance: Instance) in
            split.percents[split.subset(of: instance.content)] == 0
        }
        guard instances.contains(where: { isOut($0) && $0.status == .up }) else { return }
        let warnings = node.node.trafficRules(at: node.now).warnings
        #expect(warnings.contains { $0.contains("instances with 0 %") })
        #expect(!instances.contains { !isOut($0) && $0.standing == .healthy })
    }

    private func checkWarmUps() {
        for instance in instances where instance.status == .up {
            let host = String(
                decoding: instance.key.packed.copy(instance.key.hostname), as: UTF8.self)
            guard processes[host]?.isCold == true else { continue }
            processes[host]?.isCold = false
            warmUpCount += 1
            #expect(instance.servingSince >= lastLook, "\(host) has skipped its warm-up")
            #expect(instance.shapedWeight?.isOfBase == false)
        }
        lastLook = node.now.wall
    }
}
