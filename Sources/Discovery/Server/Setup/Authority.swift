internal import CDiscoveryOpenSSL
internal import DiscoveryPlatform
internal import Glibc

/// A cluster's CA, which issues the certificates of nodes. All texts are PEM.
struct Authority {
    /// May hold further CAs.
    let certificates: String
    /// Nil while the operator keeps the key elsewhere.
    let key: String?

    private static let ownDays: Int32 = 3650
    private static let nodeDays: Int32 = 365
    /// Longer than the two weeks for which `status` warns.
    private static let renewalDays: Int32 = 30

    static func newKey() throws(ConfigurationProblems) -> String {
        try unsafe take(discovery_new_key(), or: "OpenSSL cannot make a key")
    }

    /// Each CA has a name of its own, so that clients tell the old CA from its successor.
    static func newCertificate(for key: String) throws(ConfigurationProblems) -> String {
        let name = "Discovery CA \(Token.make().prefix(8))"
        return try unsafe take(
            discovery_issue(key, name, nil, ownDays, "", key),
            or: "ca.key must be a PEM key without a passphrase")
    }

    /// Returns `present` if it is good enough, and otherwise a new certificate.
    func certificate(for host: String, key nodeKey: String, present: String?)
        throws(ConfigurationProblems) -> String
    {
        func verdict(on text: String) -> Int32 {
            unsafe discovery_judge(text, nodeKey, host, certificates, key ?? "")
        }
        if let present, verdict(on: present) == X509_V_OK,
            unsafe key == nil || discovery_ends_within(present, Self.renewalDays) == 0
        {
            return present
        }
        guard let key else {
            throw ConfigurationProblems("\(host) needs a certificate: put ca.key beside ca.crt")
        }
        let name = "\(IPAddress(host) == nil ? "DNS" : "IP"):\(host)"
        let made = try unsafe Self.take(
            discovery_issue(nodeKey, "Discovery node", name, Self.nodeDays, certificates, key),
            or: "cannot issue a certificate for \(host): ca.key must be the key of a certificate "
                + "in ca.crt, and ca.key and \(host)/node.key must be PEM without a passphrase")
        let code = verdict(on: made)
        if code == X509_V_OK { return made }
        let reason = unsafe String(cString: X509_verify_cert_error_string(Int(code)))
        throw ConfigurationProblems("ca.crt cannot be the CA of \(host): \(reason)")
    }

    private static func take(_ text: UnsafeMutablePointer<CChar>?, or problem: String)
        throws(ConfigurationProblems) -> String
    {
        ERR_clear_error()
        guard let text = unsafe text else { throw ConfigurationProblems(problem) }
        defer { unsafe free(text) }
        return unsafe String(cString: text)
    }
}
