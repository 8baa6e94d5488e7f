import COpenSSL
import Foundation
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// A certificate that is its own authority, and its key, in files.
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

/// The client's side of TLS on a blocking socket.
@safe final class TLSStream {
    private let session: OpaquePointer?

    /// Shakes hands.
    init(_ descriptor: Int32, trusting authority: String, showing own: TestCertificate?) throws {
        // OpenSSL writes without MSG_NOSIGNAL.
        signal(SIGPIPE, SIG_IGN)
        let trust = try TrustedAuthorities(file: authority, own: own.map { ($0.chain, $0.key) })
        defer { withExtendedLifetime(trust) {} }
        unsafe session = SSL_new(trust.context)
        unsafe SSL_set_fd(session, descriptor)
        guard unsafe SSL_connect(session) == 1 else { throw Failure("the handshake has failed") }
    }

    deinit { unsafe SSL_free(session) }

    func send(_ bytes: [UInt8]) -> Bool { unsafe SSL_write(session, bytes, Int32(bytes.count)) > 0 }

    /// Reads one record. `bytes` must have room for all of it, or `poll` would miss the rest.
    func receive(into bytes: inout [UInt8]) -> Int {
        let room = Int32(bytes.count)
        return Int(unsafe SSL_read(session, &bytes, room))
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
