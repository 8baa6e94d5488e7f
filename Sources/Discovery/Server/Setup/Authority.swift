internal import CDiscoveryOpenSSL
internal import DiscoveryPlatform
internal import Glibc

/// A cluster's CA, which issues the certificates of nodes. All texts are PEM.
struct Authority {
    /// May hold further CAs.
    let certificates: String
    /// Nil while the operator keeps the key elsewhere.
    private let key: String?

    private static let ownDays: Int32 = 3650
    private static let nodeDays: Int32 = 365
    /// Longer than the two weeks for which `status` warns.
    private static let renewalSeconds = 30 * 86_400
    private static let nodeName = "Discovery node"
    private static let keyRule = "must be a private key in PEM, without a passphrase"

    /// Throws if a node could not load the certificates, or if the key belongs to none of them.
    init(certificates: String, key: String?) throws(ConfigurationProblems) {
        (self.certificates, self.key) = (certificates, key)
        defer { ERR_clear_error() }
        let count = unsafe discovery_pem_count(certificates)
        let fit = key.map { unsafe discovery_pem_fits(certificates, $0) }
        let fault: String? =
            // Every machine gets this file.
            if certificates.contains("PRIVATE KEY") {
                "ca.crt has a private key: move the key to ca.key"
            } else if certificates.contains("----------BEGIN") {
                "ca.crt has two certificates on one line: begin a new line before -----BEGIN"
            } else if count < 0 {
                "ca.crt has a damaged or incomplete certificate: copy the file again"
            } else if count == 0 {
                "ca.crt has no certificate: put the CA's certificate there, in PEM"
            } else if fit == -1 {
                "ca.key \(Self.keyRule)"
            } else if fit == 0 {
                "ca.key belongs to no certificate in ca.crt: add the certificate of that key"
            } else { nil }
        if let fault { throw ConfigurationProblems(fault) }
    }

    static func newKey() throws(ConfigurationProblems) -> String {
        try unsafe take(discovery_new_key(), or: "OpenSSL cannot make a key")
    }

    /// Each CA has a name of its own, so that clients tell the old CA from its successor.
    static func newCertificate(for key: String) throws(ConfigurationProblems) -> String {
        let name = "Discovery CA \(Token.make().prefix(8))"
        return try unsafe take(
            discovery_issue(key, name, nil, ownDays, "", key), or: "ca.key \(keyRule)")
    }

    /// The subject of a certificate, and the hosts for which it is valid.
    static func describe(_ certificate: String) -> (subject: String, names: [String])? {
        defer { ERR_clear_error() }
        guard let text = unsafe discovery_describe(certificate) else { return nil }
        defer { unsafe free(text) }
        let lines = unsafe String(cString: text).split(
            separator: "\n", omittingEmptySubsequences: false)
        let names = lines[1].split(separator: ", ").map {
            String($0.drop { $0 != ":" }.dropFirst())
        }
        return (String(lines[0]), names.map { IPAddress($0)?.description ?? $0.lowercased() })
    }

    /// Returns `present` if it is good enough, and otherwise a new certificate, each with its
    /// chain. A certificate that somebody else has issued is replaced only if `isRenewed`.
    /// `names`: the node's host, and then the further names.
    func certificate(
        for names: [String], key nodeKey: String, present: String?, isRenewed: Bool,
        warnings: inout [String]
    ) throws(ConfigurationProblems) -> String {
        let host = names[0]
        let old = present.flatMap(Self.describe)
        if let present, let old, !isRenewed {
            guard old.subject == "CN=\(Self.nodeName)" else {
                return try keep(foreign: present, for: names, key: nodeKey, warnings: &warnings)
            }
            let isCurrent = Set(old.names) == Set(names) && !Self.endsSoon(present)
            if key == nil ? Set(old.names).isSuperset(of: names) : isCurrent,
                fault(of: present, key: nodeKey, for: host, trustingOnly: key) == nil
            {
                if Self.endsSoon(present) {
                    warnings.append(
                        "certificates expire within 30 days: put ca.key beside ca.crt, or change "
                            + "the CA")
                }
                return try chain(of: present)
            }
        }
        let made = try issue(for: names, key: nodeKey)
        for name in old?.names ?? [] where !names.contains(name) {
            warnings.append(
                "the new certificates lack the name \(name): to keep it, add it to tls.names")
        }
        return made
    }

    /// What only some clients refuse, or only later.
    func warnings(about certificate: String, of host: String) -> [String] {
        defer { ERR_clear_error() }
        var warnings: [String] = []
        let strict = UInt(X509_V_FLAG_X509_STRICT)
        let verdict = unsafe discovery_judge(certificate, host, certificates, "", strict)
        if let reason = Self.reason(for: verdict) {
            warnings.append(
                "strict clients, such as Python 3.13, will refuse the nodes (\(reason)): ca.crt "
                    + "needs a CA with keyUsage, and every issuer up to the root")
        }
        let end = unsafe discovery_chain_end(certificate, certificates)
        if unsafe end < discovery_chain_end(certificate, "") {
            warnings.append(
                "a CA in ca.crt expires on \(Self.day(end)), before the certificates of the "
                    + "nodes: replace the CA by then")
        }
        return warnings
    }

    private func keep(
        foreign present: String, for names: [String], key nodeKey: String, warnings: inout [String]
    ) throws(ConfigurationProblems) -> String {
        let remedy = "discovery init has not issued it, so replace it yourself, or give --renew"
        let file = "\(names[0])/node.crt"
        if let fault = fault(of: present, key: nodeKey, for: names[0], trustingOnly: nil) {
            throw ConfigurationProblems("\(file) cannot be used (\(fault)): \(remedy)")
        }
        if Self.endsSoon(present) { warnings.append("\(file) expires within 30 days: \(remedy)") }
        for name in names
        where fault(of: present, key: nodeKey, for: name, trustingOnly: nil) != nil {
            warnings.append("\(file) lacks the name \(name): \(remedy)")
        }
        return present
    }

    private func issue(for names: [String], key nodeKey: String) throws(ConfigurationProblems)
        -> String
    {
        let host = names[0]
        guard let key else {
            throw ConfigurationProblems(
                "\(host) needs a certificate: put ca.key beside ca.crt. If that key is lost, "
                    + "leave the machine out of --zone until you have changed the CA")
        }
        let list = names.map { "\(IPAddress($0) == nil ? "DNS" : "IP"):\($0)" }
        let made = try unsafe Self.take(
            discovery_issue(
                nodeKey, Self.nodeName, list.joined(separator: ","), Self.nodeDays, certificates,
                key), or: "\(host)/node.key \(Self.keyRule)")
        if let fault = fault(of: made, key: nodeKey, for: host, trustingOnly: key) {
            throw ConfigurationProblems("ca.crt cannot be the CA of \(host): \(fault)")
        }
        return try chain(of: made)
    }

    private func chain(of certificate: String) throws(ConfigurationProblems) -> String {
        try unsafe Self.take(
            discovery_chain(certificate, certificates), or: "OpenSSL cannot build a chain")
    }

    /// Why a node would refuse a peer with this certificate.
    private func fault(
        of certificate: String, key nodeKey: String, for host: String, trustingOnly caKey: String?
    ) -> String? {
        defer { ERR_clear_error() }
        if unsafe discovery_pem_fits(certificate, nodeKey) != 1 {
            return "it does not belong to node.key"
        }
        let flags = UInt(X509_V_FLAG_PARTIAL_CHAIN)
        return Self.reason(
            for: unsafe discovery_judge(certificate, host, certificates, caKey ?? "", flags))
    }

    private static func reason(for verdict: Int32) -> String? {
        verdict == X509_V_OK
            ? nil : unsafe String(cString: X509_verify_cert_error_string(Int(verdict)))
    }

    private static func endsSoon(_ certificate: String) -> Bool {
        defer { ERR_clear_error() }
        let now = Int(Clocks.wall / 1_000_000_000)
        return unsafe discovery_chain_end(certificate, "") - now <= renewalSeconds
    }

    private static func day(_ seconds: Int) -> String { TimeFields(local: seconds).text(as: "%F") }

    private static func take(_ text: UnsafeMutablePointer<CChar>?, or problem: String)
        throws(ConfigurationProblems) -> String
    {
        ERR_clear_error()
        guard let text = unsafe text else { throw ConfigurationProblems(problem) }
        defer { unsafe free(text) }
        return unsafe String(cString: text)
    }
}
