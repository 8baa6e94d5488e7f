import Foundation

/// Certificates for tests.
package enum SelfSigned {
    package struct Failed: Error {}

    /// Makes a certificate for 127.0.0.1 to 127.0.0.3 and its key with the program `openssl`, which
    /// every Debian machine with ca-certificates has.
    package static func make(chain: String, key: String, name: String) throws {
        let program = Process()
        program.executableURL = URL(fileURLWithPath: "/usr/bin/openssl")
        program.arguments = [
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-days", "2", "-subj", "/CN=\(name)", "-addext",
            "subjectAltName=IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3",
            "-keyout", key, "-out", chain,
        ]
        program.standardError = FileHandle.nullDevice
        try program.run()
        program.waitUntilExit()
        if program.terminationStatus != 0 { throw Failed() }
    }
}
