internal import COpenSSL
internal import Glibc

/// A certificate with its key: what a listener shows to clients over TLS.
///
/// Immutable, so any thread may use it. OpenSSL counts who uses the context.
@safe package final class Certificate: Sendable {
    nonisolated(unsafe) let context: OpaquePointer
    /// When it ends, seconds since 1970.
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
    package init(
        chain: String, key: String, clients: ClientCheck = .none
    ) throws(TLSProblem) {
        let context = try unsafe TLSProblem.makeContext(TLS_server_method())
        do throws(TLSProblem) {
            expires = try unsafe Certificate.load(chain, key, into: context)
            try unsafe Certificate.check(clients, context)
        } catch {
            unsafe SSL_CTX_free(context)
            throw error
        }
        unsafe self.context = context
    }

    deinit { unsafe SSL_CTX_free(context) }

    /// Returns when the certificate ends.
    static func load(
        _ chain: String, _ key: String, into context: OpaquePointer
    ) throws(TLSProblem) -> Int {
        guard unsafe SSL_CTX_use_certificate_chain_file(context, chain) == 1,
            let first = unsafe SSL_CTX_get0_certificate(context)
        else { throw TLSProblem(with: chain) }
        var (days, seconds): (Int32, Int32) = (0, 0)
        guard unsafe ASN1_TIME_diff(&days, &seconds, nil, X509_get0_notAfter(first)) == 1 else {
            throw TLSProblem(with: chain)
        }
        guard unsafe SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1,
            unsafe SSL_CTX_check_private_key(context) == 1
        else { throw TLSProblem(with: key) }
        return time(nil) + Int(days) * 86_400 + Int(seconds)
    }

    private static func check(
        _ clients: ClientCheck, _ context: OpaquePointer
    ) throws(TLSProblem) {
        let (authority, mode): (String, Int32)
        switch clients {
        case .none: return
        case .ask(let file): (authority, mode) = (file, SSL_VERIFY_PEER)
        case .require(let file):
            (authority, mode) = (file, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT)
        }
        // Clients with several certificates choose one by the names in this list.
        guard unsafe SSL_CTX_load_verify_file(context, authority) == 1,
            let names = unsafe SSL_load_client_CA_file(authority)
        else { throw TLSProblem(with: authority) }
        unsafe SSL_CTX_set_client_CA_list(context, names)
        unsafe SSL_CTX_set_verify(context, mode, nil)
    }
}

/// Whose certificates this process trusts when it calls others over TLS.
///
/// Immutable, so any thread may use it.
@safe package final class TrustedAuthorities: Sendable {
    nonisolated(unsafe) let context: OpaquePointer
    /// Whether the certificate that is shown to servers had expired when it was read.
    package let hasOwnExpired: Bool

    /// Reads a PEM file with the certificates of the authorities; nil is for those that the system
    /// trusts. `own` is shown to servers that ask for a certificate.
    package init(
        file: String?, own: (chain: String, key: String)? = nil
    ) throws(TLSProblem) {
        let context = try unsafe TLSProblem.makeContext(TLS_client_method())
        var expires = Int.max
        do throws(TLSProblem) {
            if let file {
                guard unsafe SSL_CTX_load_verify_file(context, file) == 1 else {
                    throw TLSProblem(with: file)
                }
            } else if unsafe SSL_CTX_set_default_verify_paths(context) != 1 {
                throw TLSProblem(with: "the certificates of the system")
            }
            if let own { expires = try unsafe Certificate.load(own.chain, own.key, into: context) }
        } catch {
            unsafe SSL_CTX_free(context)
            throw error
        }
        unsafe SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        hasOwnExpired = expires < time(nil)
        unsafe self.context = context
    }

    deinit { unsafe SSL_CTX_free(context) }
}

/// Two readings of one file are not equal, because the file may have changed in between.
extension TrustedAuthorities: Hashable {
    package static func == (one: TrustedAuthorities, other: TrustedAuthorities) -> Bool {
        one === other
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

extension TLSSession {
    /// Whether the other side has shown a checked certificate for this name.
    func isCertified(for name: String) -> Bool {
        guard let certificate = unsafe SSL_get0_peer_certificate(session) else { return false }
        let flags = UInt32(X509_CHECK_FLAG_NO_WILDCARDS)
        return unsafe X509_check_host(certificate, name, 0, flags, nil) == 1
    }
}

/// Why a certificate, or the file of an authority, cannot be used.
package struct TLSProblem: Error, Equatable, CustomStringConvertible {
    package let description: String

    /// The last error of OpenSSL, about this file.
    fileprivate init(with path: String) {
        var text = [CChar](repeating: 0, count: 256)
        unsafe ERR_error_string_n(ERR_get_error(), &text, text.count)
        let reason = String(
            decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        description = "\(path): \(reason)"
    }

    fileprivate static func makeContext(
        _ method: OpaquePointer?
    ) throws(TLSProblem) -> OpaquePointer {
        ERR_clear_error()
        guard let context = unsafe SSL_CTX_new(method) else {
            throw TLSProblem(with: "out of memory")
        }
        if unsafe discovery_ssl_configure(context) == 1 { return unsafe context }
        unsafe SSL_CTX_free(context)
        throw TLSProblem(with: "out of memory")
    }
}
