import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct FairSharesTests {
    /// The entries are given as `env/app`, the oldest first.
    private func victims(of entries: [String], floor: Int = 0) -> [UInt32] {
        var shares = FairShares(floor: floor)
        for (slot, names) in entries.map({ $0.split(separator: "/") }).enumerated() {
            let app = appKey(String(names[1]), env: String(names[0]))
            shares.add(UInt32(slot), of: app, order: Int64(slot))
        }
        return entries.compactMap { _ in
            let victim = shares.victim
            if let victim { shares.remove(victim) }
            return victim
        }
    }

    @Test func `a load test goes first, then the largest env, and in it the largest app`() {
        let entries = ["dev/a", "dev/a", "prod/a", "prod/b", "prod/b", "prod/c", "bench-1/a"]
        #expect(victims(of: entries).prefix(3) == [6, 3, 2])
    }

    @Test func `up to the floor, the oldest entry goes first`() {
        #expect(victims(of: ["dev/a", "x/b", "dev/b", "dev/b"], floor: 3) == [0, 1, 2, 3])
    }

    @Test func `a drop is remembered for its app, also after the app's last entry`() {
        var shares = FairShares(floor: 0)
        let apps = [appKey("quiet"), appKey("noisy"), appKey("a", env: "bench-1")]
        for (slot, app) in apps.enumerated() { shares.add(UInt32(slot), of: app, order: 0) }
        shares.remove(1, droppedUntil: 5)
        shares.remove(2, droppedUntil: 9)
        #expect(apps.map(shares.droppedUntil) == [.min, 5, 9])
        #expect(shares.droppedUntil(of: appKey("noisy", env: "prod")) == .min)
    }

    @Test func `the victim is that of a count of all entries`() throws {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        var shares = FairShares(floor: 2)
        var held: [(slot: UInt32, env: Int, app: Int, order: Int64)] = []
        for order in 0..<3_000 as Range<Int64> {
            let slot = UInt32.random(in: 0..<80, using: &random)
            if let index = held.firstIndex(where: { $0.slot == slot }) {
                shares.remove(held.remove(at: index).slot)
            } else {
                let env = Int.random(in: 0..<3, using: &random)
                let app = Int.random(in: 0..<9, using: &random)
                shares.add(slot, of: appKey("\(app)", env: "\(env)"), order: order)
                held.append((slot, env, app, order))
            }
            guard let victim = held.first(where: { $0.slot == shares.victim }) else {
                try #require(held.isEmpty, "\(seed)")
                continue
            }
            let envs = Dictionary(grouping: held) { $0.env }.values.map { max(2, $0.count) }
            let env = held.filter { $0.env == victim.env }
            try #require(max(2, env.count) == envs.max(), "\(seed)")
            let sizes = Dictionary(grouping: env) { $0.app }.mapValues { max(2, $0.count) }
            let expected = env.first { sizes[$0.app] == sizes.values.max() }
            try #require(expected?.slot == victim.slot && shares.weight == held.count, "\(seed)")
        }
    }
}
