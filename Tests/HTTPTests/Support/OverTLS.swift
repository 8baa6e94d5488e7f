import DiscoveryHTTP
import Foundation
import TestSupport
import Testing

/// Runs each test of a suite a second time, with servers that speak TLS.
struct AlsoOverTLS: SuiteTrait, TestTrait, TestScoping {
    @TaskLocal static var certificate: Certificate?

    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await function()
        if testCase == nil { return }
        try await Self.$certificate.withValue(try Self.shared.get()) { try await function() }
    }

    private static let shared = Result { try TLSTests.makeCertificate() }
}

extension Trait where Self == AlsoOverTLS {
    static var alsoOverTLS: Self { AlsoOverTLS() }
}
