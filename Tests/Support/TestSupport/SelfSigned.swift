import Glibc

/// Certificates for tests.
package enum SelfSigned {
    package struct Failed: Error {}

    /// Makes a certificate for 127.0.0.1 to 127.0.0.3 and its key with the program `openssl`, which
    /// every Debian machine with ca-certificates has.
    package static func make(chain: String, key: String, name: String) throws {
        try run([
            "/usr/bin/openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
            "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj", "/CN=\(name)",
            "-addext", "subjectAltName=IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3",
            "-keyout", key, "-out", chain,
        ])
    }

    /// Foundation's `Process` reads past a buffer when it lists more than a thousand open files,
    /// and AddressSanitizer then ends the tests.
    private static func run(_ arguments: [String]) throws {
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { unsafe posix_spawn_file_actions_destroy(&actions) }
        unsafe posix_spawn_file_actions_addopen(&actions, 2, "/dev/null", O_WRONLY, 0)
        var words = unsafe arguments.map { unsafe strdup($0) } + [nil]
        defer { unsafe words.forEach { unsafe free($0) } }
        var (id, status) = (pid_t(0), Int32(0))
        guard unsafe posix_spawn(&id, arguments[0], &actions, nil, &words, [nil]) == 0 else {
            throw Failed()
        }
        while unsafe waitpid(id, &status, 0) < 0 {
            if errno != EINTR { throw Failed() }
        }
        if status != 0 { throw Failed() }
    }
}
