public import Testing

/// Runs each test of a suite twice: with servers that use evhttp, and with the direct engine.
public struct BothEngines: SuiteTrait, TestTrait, TestScoping {
    @TaskLocal package static var isDirect = false

    public var isRecursive: Bool { true }

    public func provideScope(
        for test: Test, testCase: Test.Case?, performing body: @Sendable () async throws -> Void
    ) async throws {
        try await body()
        if testCase != nil { try await Self.$isDirect.withValue(true) { try await body() } }
    }
}

extension Trait where Self == BothEngines {
    public static var withBothEngines: BothEngines { BothEngines() }
}
