internal import CDiscoveryOpenSSL
internal import Glibc

/// Encrypts what one socket sends and receives. Loop thread only.
@safe final class TLSSession {
    /// OpenSSL sends at most this much in one piece.
    static let recordBytesMax = 16 * 1024

    private let session: OpaquePointer
    /// The reason of the error that has ended the session, as an `SSL_R_` number.
    private var reason: Int32 = 0

    /// The server's side. The first reads shake hands. nil if memory has run out.
    init?(_ certificate: Certificate, on descriptor: Int32) {
        guard let session = unsafe SSL_new(certificate.context.pointer) else { return nil }
        unsafe self.session = session
        guard unsafe SSL_set_fd(session, descriptor) == 1 else { return nil }
        unsafe discovery_ssl_allow_bare_end(session)
        unsafe SSL_set_accept_state(session)
    }

    /// The client's side. The server needs a certificate for one of `hosts`, which are names or a
    /// single IP address. Call `shakeHands` before anything else. nil if memory has run out.
    init?(_ authorities: TrustedCAs, for hosts: [String], on descriptor: Int32) {
        guard let session = unsafe SSL_new(authorities.context.pointer) else { return nil }
        unsafe self.session = session
        guard !hosts.isEmpty, unsafe SSL_set_fd(session, descriptor) == 1 else { return nil }
        for host in hosts {
            // Neither SNI nor a certificate has the final dot of an absolute name (RFC 6066).
            let name = host.hasSuffix(".") ? String(host.dropLast()) : host
            guard unsafe discovery_ssl_expect_host(session, name) == 1 else { return nil }
        }
        unsafe SSL_set_connect_state(session)
    }

    deinit { unsafe SSL_free(session) }

    /// For the client's side, before the handshake. Servers of gRPC insist on this.
    func offerHTTP2() {
        let names = [2] + Array("h2".utf8)
        _ = unsafe SSL_set_alpn_protos(session, names, UInt32(names.count))
    }

    /// Goes on with the client's handshake, whenever there is something to read. Returns
    /// `.bytes(0)` when it is done.
    func shakeHands() -> Socket.Received {
        ERR_clear_error()
        let status = unsafe SSL_do_handshake(session)
        return status == 1 ? .bytes(0) : outcome(status)
    }

    /// Why the handshake has failed.
    var failure: String {
        refusal ?? "the other side does not speak TLS, or rejected the handshake"
    }

    /// Why one side has refused the other for its certificate; nil if neither has. With TLS 1.3 a
    /// client learns of that only when it reads its first response.
    var refusal: String? {
        let code = unsafe SSL_get_verify_result(session)
        if code != X509_V_OK {
            let text = unsafe X509_verify_cert_error_string(code).map { unsafe String(cString: $0) }
            return "its certificate is not accepted: \(text ?? "error \(code)")"
        }
        let refused = "it refuses the client certificate"
        return switch reason {
        case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: "it shows no certificate"
        case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: "it requires a client certificate"
        case SSL_R_TLSV1_ALERT_UNKNOWN_CA: "\(refused): it does not trust the issuer"
        case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED: "\(refused), which is revoked"
        case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED: "\(refused), which has expired"
        case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE, SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE,
            SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN, SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
            "\(refused); its log may say why"
        default: nil
        }
    }

    var isHostUncertified: Bool {
        let code = unsafe SSL_get_verify_result(session)
        return code == X509_V_ERR_IP_ADDRESS_MISMATCH || code == X509_V_ERR_HOSTNAME_MISMATCH
    }

    /// For the server's side. Alerts of a client are left out: they are about the server.
    var refusalOfClient: String? { reason < SSL_AD_REASON_OFFSET ? refusal : nil }

    /// Nil if the greeting may be read. One that announces more than 16 KB is not, because OpenSSL
    /// would set memory aside for it. Real greetings have 1 or 2 KB.
    private func screenGreeting() -> Socket.Received? {
        // A record's head of 5 bytes, then the kind of message and its length.
        var start = [UInt8](repeating: 0, count: 9)
        let descriptor = unsafe SSL_get_fd(session)
        let count = unsafe recv(descriptor, &start, start.count, Int32(MSG_PEEK))
        // epoll may report a closed socket under a descriptor that a new connection has by now.
        if count < 0, errno == EAGAIN { return .nothing }
        guard count > 0, start[0] == SSL3_RT_HANDSHAKE else { return .end(isOrderly: false) }
        // Unread bytes would wake the loop in every turn. `shakeHands` sees a hang-up.
        let isPartial = count < start.count
        setOption(descriptor, SOL_SOCKET, SO_RCVLOWAT, isPartial ? Int32(start.count) : 1)
        if isPartial { return .nothing }
        return start[6] != 0 || start[7] >= 0x40 ? .end(isOrderly: false) : nil
    }

    /// Reads at most one record. OpenSSL keeps nothing back if there is room for a whole one, so
    /// the socket stays readable as long as there is more.
    func read(into buffer: UnsafeMutableBufferPointer<UInt8>) -> Socket.Received {
        assert(buffer.count >= Self.recordBytesMax, "a rest would wait within OpenSSL")
        if isNew, let outcome = screenGreeting() { return outcome }
        ERR_clear_error()
        let wasShakingHands = isShakingHands
        let count = unsafe SSL_read(session, buffer.baseAddress, Int32(clamping: buffer.count))
        let received = outcome(count)
        // No bytes follow the client's last message of TLS 1.3, so the kernel would delay its ACK.
        // A client with Nagle's algorithm holds its request back until then.
        if wasShakingHands, !isShakingHands, case .nothing = received {
            setOption(unsafe SSL_get_fd(session), Int32(IPPROTO_TCP), TCP_QUICKACK, 1)
        }
        return received
    }

    /// Sends up to a record. Returns how many bytes that was; nil after an error. After 0, the next
    /// call must begin with the same bytes.
    func write(_ bytes: Span<UInt8>) -> Int? {
        ERR_clear_error()
        let count = unsafe bytes.withUnsafeBytes {
            unsafe SSL_write(session, $0.baseAddress, Int32(min($0.count, Self.recordBytesMax)))
        }
        if count > 0 { return Int(count) }
        return unsafe SSL_get_error(session, count) == SSL_ERROR_WANT_WRITE ? 0 : nil
    }

    /// A read may wait for bytes, and a write for room. If a read needs room, or a write needs
    /// bytes, the session ends, because the loop does not watch for that. It happens only if a
    /// client changes its keys, and then neither reads nor sends.
    private func outcome(_ count: Int32) -> Socket.Received {
        if count > 0 { return .bytes(Int(count)) }
        reason = ERR_GET_REASON(ERR_peek_last_error())
        return switch unsafe SSL_get_error(session, count) {
        case SSL_ERROR_WANT_READ: .nothing
        case SSL_ERROR_ZERO_RETURN: .end(isOrderly: true)
        default: .end(isOrderly: false)
        }
    }

    /// Whether the listener has got new settings that might refuse this client: its CA may be gone,
    /// or a certificate is required now. Then the connection ends with its next reply.
    func needsNewCheck(by present: Certificate?) -> Bool {
        guard let present, unsafe SSL_get_SSL_CTX(session) != present.context.pointer else {
            return false
        }
        return unsafe SSL_get0_peer_certificate(session) != nil
            || SSL_CTX_get_verify_mode(present.context.pointer) & SSL_VERIFY_FAIL_IF_NO_PEER_CERT
                != 0
    }

    /// Whether the other side has shown a checked certificate for this host name, URI, mail
    /// address or IP address.
    func isCertified(for name: String) -> Bool {
        guard let certificate = unsafe SSL_get0_peer_certificate(session) else { return false }
        let flags = UInt32(X509_CHECK_FLAG_NO_WILDCARDS)
        if unsafe X509_check_host(certificate, name, 0, flags, nil) == 1 { return true }
        if name.contains(":"), unsafe discovery_ssl_has_uri(certificate, name) == 1 { return true }
        if name.contains("@") { return unsafe X509_check_email(certificate, name, 0, 0) == 1 }
        return unsafe X509_check_ip_asc(certificate, name, 0) == 1
    }

    /// Roughly the memory that OpenSSL keeps for the session.
    var byteCount: Int { (isShakingHands && !isNew ? 48 : 18) * 1024 }

    /// Whether the handshake has not begun yet.
    var isNew: Bool { unsafe SSL_in_before(session) != 0 }
    var isShakingHands: Bool { unsafe SSL_is_init_finished(session) == 0 }

    /// Tells the other side that nothing more will come, so that it knows that nothing was cut off.
    func end() {
        ERR_clear_error()
        if !isShakingHands { _ = unsafe SSL_shutdown(session) }
    }
}
