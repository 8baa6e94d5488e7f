import TestSupport
import Testing

/// Runs each test of a suite a second time, in which `NodeProcess` talks to its node through
/// `discovery forward`. A forwarder stands for one machine, so other addresses still call the node.
struct AlsoThroughForwarder: SuiteTrait, TestTrait, TestScoping {
    @TaskLocal static var isOn = false

    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await function()
        guard testCase != nil, Rounds.areInAllSettings, !AlsoOverTLS.isOn else { return }
        try await Self.$isOn.withValue(true) { try await function() }
    }
}

extension Trait where Self == AlsoThroughForwarder {
    static var alsoThroughForwarder: Self { AlsoThroughForwarder() }
}
