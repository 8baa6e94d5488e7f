import Foundation

/// The rounds of a fuzz test: a fixed number, so that a slow machine tests the same inputs, and
/// then more until FUZZ_SECONDS have passed.
package struct FuzzBudget: Sequence, IteratorProtocol {
    private let rounds: Int
    private let end: ContinuousClock.Instant
    private var round = 0

    package init(rounds: Int) {
        self.rounds = Rounds.of(rounds)
        end = .now + .seconds(Int(ProcessInfo.processInfo.environment["FUZZ_SECONDS"] ?? "") ?? 0)
    }

    package mutating func next() -> Int? {
        if round >= rounds, .now >= end { return nil }
        defer { round += 1 }
        return round
    }
}
