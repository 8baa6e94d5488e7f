import Foundation
import TestSupport
import Testing

/// A certificate that is its own CA, and its key, in files.
struct TestCertificate {
    let folder: TemporaryFolder
    var chain: String { folder.path(of: "chain") }
    var key: String { folder.path(of: "key") }

    init(_ name: String) throws {
        folder = try TemporaryFolder()
        try SelfSigned.make(chain: chain, key: key, name: name)
    }

    /// The settings of a node that shows this certificate.
    var settings: String {
        "[tls]\nlisten = \"127.0.0.1:0\"\ncertificate = \"\(chain)\"\nkey = \"\(key)\"\n"
    }
}

/// Runs each test of a suite a second time, in which `NodeProcess` talks to its node over TLS.
struct AlsoOverTLS: SuiteTrait, TestTrait, TestScoping {
    @TaskLocal static var isOn = false

    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await function()
        if testCase != nil { try await Self.$isOn.withValue(true) { try await function() } }
    }
}

extension Trait where Self == AlsoOverTLS {
    static var alsoOverTLS: Self { AlsoOverTLS() }
}
