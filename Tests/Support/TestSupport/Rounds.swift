internal import Glibc
package import Testing

/// How much the tests do. CI sets ALL_ROUNDS=1, and `make test-all` also ALL_SETTINGS=1.
package enum Rounds {
    package static let areAll: Bool = isSet("ALL_ROUNDS")
    /// Whether tests are repeated in settings that have tests of their own.
    package static let areInAllSettings: Bool = isSet("ALL_SETTINGS")

    /// A quick run has a tenth of the rounds, from the same seed.
    package static func of<Count: BinaryInteger>(_ all: Count) -> Count {
        areAll ? all : max(all / 10, 1)
    }

    private static func isSet(_ variable: String) -> Bool {
        unsafe getenv(variable).map { unsafe String(cString: $0) } == "1"
    }
}

extension Trait where Self == ConditionTrait {
    /// For a test that has no rounds to cut, and takes many seconds.
    package static var slow: Self { .enabled(if: Rounds.areAll, "needs ALL_ROUNDS=1") }
}
