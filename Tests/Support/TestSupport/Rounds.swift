internal import Glibc
package import Testing

/// How much the randomised tests do. `make test-all` sets ALL_ROUNDS=1.
package enum Rounds {
    package static let areAll: Bool =
        unsafe getenv("ALL_ROUNDS").map { unsafe String(cString: $0) } == "1"

    /// A quick run has a tenth of the rounds, from the same seed.
    package static func of<Count: BinaryInteger>(_ all: Count) -> Count {
        areAll ? all : max(all / 10, 1)
    }
}

extension Trait where Self == ConditionTrait {
    /// For a test that has no rounds to cut, and takes many seconds in an unoptimised build.
    package static var slow: Self { .enabled(if: Rounds.areAll, "needs ALL_ROUNDS=1") }
}
