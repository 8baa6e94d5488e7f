import Glibc

/// Certificates for tests.
package enum SelfSigned {
    package struct Failed: Error {}

    /// Makes a certificate for 127.0.0.1 to 127.0.0.3 and its key with the program `openssl`, which
    /// every Debian machine with ca-certificates has.
    package static func make(chain: String, key: String, name: String) throws {
        try openSSL([
            "req", "-x509", "-newkey", "ec", "-pkeyopt",
            "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj", "/CN=\(name)",
            "-addext", "subjectAltName=IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3",
            "-keyout", key, "-out", chain,
        ])
    }

    private static func openSSL(_ arguments: [String]) throws {
        let null = unsafe open("/dev/null", O_WRONLY | O_CLOEXEC)
        guard null >= 0 else { throw Failed() }
        defer { close(null) }
        let id = try spawn("/usr/bin/openssl", arguments, output: null, errors: null)
        var status: Int32 = 0
        while unsafe waitpid(id, &status, 0) < 0 {
            if errno != EINTR { throw Failed() }
        }
        if status != 0 { throw Failed() }
    }
}
