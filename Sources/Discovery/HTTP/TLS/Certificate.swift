internal import COpenSSL
internal import Glibc

/// A certificate with its key: what a listener shows to clients over TLS.
package final class Certificate: Sendable {
    let context: TLSContext
    /// When the certificate ends, seconds since 1970.
    package let expires: Int
    package var hasExpired: Bool { expires < time(nil) }

    /// Which certificates clients need.
    package enum ClientCheck: Sendable {
        case none
        /// A client may show one that is signed by this authority (a PEM file).
        case ask(authority: String)
        /// A client has to show one.
        case require(authority: String)
    }

    /// Reads PEM files: the certificate with those of its issuers behind it, and its key.
    package init(chain: String, key: String, clients: ClientCheck = .none) throws(TLSProblem) {
        context = try unsafe TLSContext(TLS_server_method())
        expires = try context.load(chain: chain, key: key)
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
}

/// Whose certificates this process trusts when it calls others over TLS.
package final class TrustedAuthorities: Sendable {
    let context: TLSContext
    /// Whether the certificate that is shown to servers had expired when it was read.
    package let hasOwnExpired: Bool

    /// Reads a PEM file with the certificates of the authorities; nil is for those that the system
    /// trusts. `own` is shown to servers that ask for a certificate.
    package init(file: String?, own: (chain: String, key: String)? = nil) throws(TLSProblem) {
        context = try unsafe TLSContext(TLS_client_method())
        try context.trust(file, mode: SSL_VERIFY_PEER)
        hasOwnExpired =
            if let own { try context.load(chain: own.chain, key: own.key) < time(nil) } else {
                false
            }
    }

    /// Takes any certificate. Only for health checks that ask for this.
    package static func anyone() throws(TLSProblem) -> TrustedAuthorities {
        try TrustedAuthorities()
    }

    private init() throws(TLSProblem) {
        context = try unsafe TLSContext(TLS_client_method())
        hasOwnExpired = false
    }
}

/// Two readings of one file are not equal, because the file may have changed in between.
extension TrustedAuthorities: Hashable {
    package static func == (one: TrustedAuthorities, other: TrustedAuthorities) -> Bool {
        one === other
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// Owns the settings of OpenSSL for one side of connections. Sendable because only the initializers
/// above change them.
@safe final class TLSContext: Sendable {
    nonisolated(unsafe) let pointer: OpaquePointer?

    fileprivate init(_ method: OpaquePointer?) throws(TLSProblem) {
        ERR_clear_error()
        unsafe pointer = SSL_CTX_new(method)
        guard unsafe pointer != nil, unsafe discovery_ssl_configure(pointer) == 1 else {
            throw TLSProblem(with: "OpenSSL")
        }
    }

    deinit { unsafe SSL_CTX_free(pointer) }

    /// Returns when the certificate ends.
    fileprivate func load(chain: String, key: String) throws(TLSProblem) -> Int {
        var (days, seconds): (Int32, Int32) = (0, 0)
        guard unsafe SSL_CTX_use_certificate_chain_file(pointer, chain) == 1,
            let first = unsafe SSL_CTX_get0_certificate(pointer),
            unsafe ASN1_TIME_diff(&days, &seconds, nil, X509_get0_notAfter(first)) == 1
        else { throw TLSProblem(with: chain) }
        guard unsafe SSL_CTX_use_PrivateKey_file(pointer, key, SSL_FILETYPE_PEM) == 1,
            unsafe SSL_CTX_check_private_key(pointer) == 1
        else { throw TLSProblem(with: key) }
        return time(nil) + Int(days) * 86_400 + Int(seconds)
    }

    /// Checks the other side against the authorities in the file; nil: those of the system.
    fileprivate func trust(_ file: String?, mode: Int32) throws(TLSProblem) {
        let status =
            unsafe file.map { unsafe SSL_CTX_load_verify_file(pointer, $0) }
            ?? SSL_CTX_set_default_verify_paths(pointer)
        if status != 1 { throw TLSProblem(with: file ?? "the certificates of the system") }
        unsafe SSL_CTX_set_verify(pointer, mode, nil)
    }
}

/// Why a certificate, or the file of an authority, cannot be used.
package struct TLSProblem: Error, Equatable, CustomStringConvertible {
    package let description: String

    /// The last error of OpenSSL, about this file.
    fileprivate init(with path: String) {
        var text = [CChar](repeating: 0, count: 256)
        unsafe ERR_error_string_n(ERR_get_error(), &text, text.count)
        description = "\(path): \(String(terminated: text))"
    }
}
