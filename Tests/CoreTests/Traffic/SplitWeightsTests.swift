import Testing

@testable import DiscoveryCore

/// The function behind splits and warm-ups.
struct SplitWeightsTests {
    private typealias Member = SplitWeights.Member

    private func weights(_ members: [Member], _ percents: [Int64] = [100]) -> [Int64] {
        SplitWeights(members, percents: percents).weights(unit: 10)
    }

    private func members(_ count: Int, subset: Int = 0, step: Int = 3) -> [Member] {
        Array(repeating: Member(weight: 10, subset: subset, step: step), count: count)
    }

    private func draw(_ random: inout SplitMix64, subsets: Int) -> [Member] {
        func number(below end: Int) -> Int { Int(random.next() % UInt64(end)) }
        let roles: [Member.Role] = [.counted, .counted, .listed, .excluded, .unlisted]
        return (0...number(below: 30)).map { _ in
            Member(
                weight: [1, 10, 10, 250, Balancing.weightMax][number(below: 5)],
                subset: number(below: subsets), step: number(below: 4),
                role: roles[number(below: 5)])
        }
    }

    @Test func `three stable instances and a canary at 5 percent`() {
        #expect(weights(members(1) + members(3, subset: 1), [5, 95]) == [16, 100, 100, 100])
    }

    @Test func `a canary with up to ten times the stable instances is accurate to half a point`() {
        for stable in 1...8 {
            for canary in 1...10 * stable {
                for percent: Int64 in [1, 2, 5, 10, 33, 50] {
                    let all = members(canary) + members(stable, subset: 1)
                    let weights = SplitWeights(all, percents: [percent, 100 - percent]).weights(
                        unit: 100)
                    let (own, total) = (weights.prefix(canary).reduce(0, +), weights.reduce(0, +))
                    #expect(abs(200 * own - 2 * percent * total) <= total, "\(canary) \(stable)")
                    #expect(weights.suffix(stable).allSatisfy { $0 == 1_000 })
                }
            }
        }
    }

    @Test func `the coarse weights of a large app are accurate to half a point`() {
        var random = SplitMix64(seed: 3)
        for round in 0..<3_000 {
            let percent = Int64.random(in: 1...50, using: &random)
            let percents = round % 2 == 0 ? [percent, 100 - percent] : [33, 33, 34]
            let stable = Int64.random(in: 100...20_000, using: &random)
            let counts = percents.dropLast().map { _ in
                Int64.random(in: 1...10 * stable, using: &random)
            }
            let all = (counts + [stable]).enumerated().map {
                Member(weight: 10, subset: $0, count: $1)
            }
            let weights = SplitWeights(all, percents: percents, isOfLargeApp: true).weights(
                unit: 100)
            let sums = zip(all, weights).map { $0.count * $1 }
            let total = sums.reduce(0, +)
            for (sum, percent) in zip(sums, percents) {
                #expect(abs(200 * sum - 2 * percent * total) <= total, "\(counts) \(stable)")
            }
        }
    }

    @Test func `a subset without a healthy member leaves its share to the others`() {
        let dead = [Member(weight: 10, subset: 0, role: .listed)]
        let all = dead + members(1, subset: 1) + members(1, subset: 2)
        #expect(weights(all, [50, 10, 40]) == [1, 25, 100])
    }

    @Test func `a zone without a healthy member splits its listed ones`() {
        let all = [0, 1].map { Member(weight: 10, subset: $0, role: .listed) }
        #expect(weights(all, [20, 80]) == [25, 100])
    }

    @Test func `subsets with 0 percent keep their weights if nothing else is listed`() {
        let all = [Member(weight: 10), Member(weight: 30, subset: 1)]
        #expect(weights(all, [0, 0, 100]) == [100, 300])
    }

    @Test func `a new instance has an eighth, a quarter and a half`() {
        let ramp = (0...3).map { weights(members(1, step: $0) + members(3))[0] }
        #expect(ramp == [13, 25, 50, 100])
    }

    @Test func `instances of one age have their whole weight, and a lone canary its share`() {
        #expect(weights(members(3, step: 0)) == [100, 100, 100])
        #expect(weights(members(1, step: 0) + members(3, subset: 1), [5, 95])[0] == 16)
    }

    @Test func `an old instance that is not healthy holds no new one back`() {
        let old = [Member(weight: 10, role: .listed)]
        #expect(weights(members(1, step: 0) + old) == [100, 100])
    }

    @Test func `a warm-up gives no instance more than twice its share`() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<500 {
            let all = draw(&random, subsets: 1).map { Member(weight: 10, step: $0.step) }
            let weights = SplitWeights(all, percents: [100]).weights(unit: 8)
            #expect(weights.allSatisfy { $0 * Int64(all.count) <= 2 * weights.reduce(0, +) })
        }
    }

    @Test func `no weight is 0 or too large, and the order of the members is irrelevant`() {
        var random = SplitMix64(seed: 2)
        for round in 0..<1_000 {
            let all = draw(&random, subsets: 3)
            let percents: [Int64] = [[0, 1, 99], [50, 50, 0], [5, 25, 70]][round % 3]
            let (shape, reversed) = (
                SplitWeights(all, percents: percents),
                SplitWeights(all.reversed(), percents: percents)
            )
            let weights = shape.weights(unit: 100)
            #expect(weights.allSatisfy { (1...Balancing.weightMax).contains($0) })
            #expect(weights == reversed.weights(unit: 100).reversed())
            #expect((1...ZoneGroup.fullCapacity).contains(shape.capacity) && shape.load() >= 100)
        }
    }

    @Test func `a zone's capacity follows the ages and the percentages that it has`() {
        #expect(SplitWeights(members(2), percents: [5, 95]).capacity == 50)
        #expect(SplitWeights(members(1) + members(1, step: 2), percents: [100]).capacity == 750)
    }
}
