internal import CDiscoveryOpenSSL

/// A certificate with its key: what a listener shows to clients over TLS.
package final class Certificate: Sendable {
    let context: TLSContext
    package let validity: Validity

    /// Which certificates clients need.
    package enum ClientCheck: Sendable {
        case none
        /// A client may show one that is signed by this CA (a PEM file).
        case ask(authority: String)
        /// A client has to show one.
        case require(authority: String)
    }

    /// Reads PEM files: the certificate with those of its issuers behind it, and its key.
    package init(chain: String, key: String, clients: ClientCheck = .none) throws(TLSProblem) {
        context = try TLSContext(.server)
        validity = try context.load(chain: chain, key: key)
        unsafe SSL_CTX_set_alpn_select_cb(context.pointer, discovery_ssl_choose_protocol, nil)
        let (authority, mode): (String, Int32)
        switch clients {
        case .none: return
        case .ask(let file): (authority, mode) = (file, SSL_VERIFY_PEER)
        case .require(let file):
            (authority, mode) = (file, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT)
        }
        try context.trust(authority, mode: mode)
        // Clients with several certificates choose one by the names in this list.
        guard let names = unsafe SSL_load_client_CA_file(authority) else {
            throw TLSProblem(with: authority)
        }
        unsafe SSL_CTX_set_client_CA_list(context.pointer, names)
    }

    /// Whether a client that calls this IP address or host name finds it in the certificate.
    package func isFor(_ host: String) -> Bool {
        unsafe discovery_ssl_has_host(discovery_ssl_chain(context.pointer, 0), host) == 1
    }
}

/// Whose certificates this process trusts when it calls others over TLS.
package final class TrustedCAs: Sendable {
    let context: TLSContext
    /// The validity of the certificate that is shown to servers; nil without one.
    package let ownValidity: Validity?

    /// Reads a PEM file with the certificates of the CAs; nil is for the CAs that the system
    /// trusts. `own` is shown to servers that ask for a certificate.
    package init(file: String?, own: (chain: String, key: String)? = nil) throws(TLSProblem) {
        context = try TLSContext(.client)
        try context.trust(file, mode: SSL_VERIFY_PEER)
        ownValidity =
            if let own { try context.load(chain: own.chain, key: own.key) } else { nil }
    }

    /// Takes any certificate. Only for health checks that ask for this.
    package static func anyone() throws(TLSProblem) -> TrustedCAs {
        try TrustedCAs()
    }

    private init() throws(TLSProblem) {
        context = try TLSContext(.client)
        ownValidity = nil
    }
}

/// Two readings of one file are not equal, because the file may have changed in between.
extension TrustedCAs: Hashable {
    package static func == (one: TrustedCAs, other: TrustedCAs) -> Bool {
        one === other
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// Owns the settings of OpenSSL for one side of connections. Sendable because only the initializers
/// above change them.
@safe final class TLSContext: Sendable {
    /// A client offers what Go's client offers, because checks call other people's servers.
    fileprivate enum Side {
        case server, client

        /// For TLS 1.2. Without ECDHE, a stolen key would open all traffic that was ever recorded.
        var ciphers: String {
            "ECDHE+AESGCM:ECDHE+CHACHA20" + (self == .client ? ":ECDHE+AES" : "")
        }

        /// The other side chooses among these. Larger groups would cost tens of milliseconds.
        var groups: String { "X25519:P-256:P-384" + (self == .client ? ":P-521" : "") }
    }

    nonisolated(unsafe) let pointer: OpaquePointer?

    fileprivate init(_ side: Side) throws(TLSProblem) {
        ERR_clear_error()
        unsafe pointer = SSL_CTX_new(side == .server ? TLS_server_method() : TLS_client_method())
        // OpenSSL 3.5 has the post-quantum group. A client sends a key for each group with a star.
        guard unsafe pointer != nil, unsafe discovery_ssl_configure(pointer, side.ciphers) == 1,
            use(groups: "*X25519MLKEM768:*\(side.groups)") || use(groups: side.groups)
        else { throw TLSProblem(with: "OpenSSL") }
    }

    private func use(groups: String) -> Bool {
        ERR_clear_error()
        return unsafe discovery_ssl_set_groups(pointer, groups) == 1
    }

    deinit { unsafe SSL_CTX_free(pointer) }

    fileprivate func load(chain: String, key: String) throws(TLSProblem) -> Validity {
        guard unsafe SSL_CTX_use_certificate_chain_file(pointer, chain) == 1 else {
            throw TLSProblem(with: chain)
        }
        var (validity, index) = (Validity(), Int32(0))
        while let certificate = unsafe discovery_ssl_chain(pointer, index) {
            guard unsafe validity.include(certificate, isIssuer: index > 0) else {
                throw TLSProblem(with: chain)
            }
            index += 1
        }
        let status = unsafe discovery_ssl_use_key(pointer, key)
        if status < 0 {
            throw TLSProblem(
                description: "\(key): the key has a passphrase; remove it with openssl pkey")
        }
        guard status == 1, unsafe SSL_CTX_check_private_key(pointer) == 1 else {
            throw TLSProblem(with: key)
        }
        return validity
    }

    /// Checks the other side against the CAs and CRLs in the file; nil: the system's.
    fileprivate func trust(_ file: String?, mode: Int32) throws(TLSProblem) {
        let status =
            unsafe file.map { unsafe SSL_CTX_load_verify_file(pointer, $0) }
            ?? SSL_CTX_set_default_verify_paths(pointer)
        if status != 1 { throw TLSProblem(with: file ?? "the certificates of the system") }
        unsafe discovery_ssl_verify(pointer, mode)
    }
}

/// Why a certificate, or the file of a CA, cannot be used.
package struct TLSProblem: Error, Equatable, CustomStringConvertible {
    package let description: String
}

extension TLSProblem {
    /// The last error of OpenSSL, about this file.
    fileprivate init(with path: String) {
        var text = [CChar](repeating: 0, count: 256)
        unsafe ERR_error_string_n(ERR_get_error(), &text, text.count)
        description = "\(path): \(String(terminated: text))"
    }
}
