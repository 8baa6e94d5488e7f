internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// The certificates of a node, read from the files that `[tls]` names.
struct NodeTLS: Sendable {
    /// For all who connect to this node.
    let certificate: Certificate
    /// For the admin port. It asks for no client certificate, which a health probe cannot show.
    let adminCertificate: Certificate
    /// For the calls to other nodes; nil: they are made without TLS.
    let calls: (authorities: TrustedCAs, port: UInt16)?
    /// The CA of `tls.ca` and `tls.client_ca` that expires first.
    let nextCA: Validity?

    /// Why clients or peers would refuse the certificate now.
    var problem: String? {
        let validity = certificate.validity
        if !validity.isForServers { return "the certificate's extendedKeyUsage lacks serverAuth" }
        if calls?.authorities.ownValidity?.isForClients == false {
            return "the certificate's extendedKeyUsage lacks clientAuth, which nodes need to call "
                + "each other while tls.clients is \"require\""
        }
        return validity.problem
    }

    /// Nil if callers find the node's address in the certificate. A node that announces an IP
    /// address may show a seed's name instead, as pods do.
    func problem(withAddressOf configuration: Configuration) -> String? {
        let own = configuration.advertise
        let seeds = configuration.nodes + configuration.zones.flatMap(\.nodes)
        let names = [own] + seeds.filter { $0.isName && !own.isName }
        if names.contains(where: { certificate.isFor($0.host) }) { return nil }
        return "\(configuration.tls.certificate): the certificate lacks \(own.host), the address "
            + "of this node (cluster.advertise): issue a certificate for that address"
    }

    private init(_ settings: TLSSettings) throws(TLSProblem) {
        nextCA = [settings.authorities, settings.clientAuthorities].compactMap(Validity.ofNextCA)
            .min { $0.end < $1.end }
        let authority = settings.clientAuthorities
        let clients: Certificate.ClientCheck =
            switch settings.clients {
            case _ where authority.isEmpty: .none
            case .ask: .ask(authority: authority)
            case .require: .require(authority: authority)
            }
        certificate = try Certificate(
            chain: settings.certificate, key: settings.key, clients: clients)
        adminCertificate =
            authority.isEmpty
            ? certificate
            : try Certificate(chain: settings.certificate, key: settings.key, clients: .none)
        guard settings.coversPeers, let port = settings.listen?.port else {
            calls = nil
            return
        }
        // Only shown where it is needed: a node whose `client_ca` does not know the CA of this
        // certificate would end the connection.
        let authorities = try TrustedCAs(
            file: settings.authorities.isEmpty ? nil : settings.authorities,
            own: settings.clients == .require ? (settings.certificate, settings.key) : nil)
        calls = (authorities, port)
    }

    /// Returns nil if the node has no address for TLS. A certificate that is not valid now is a
    /// problem, except at the start: the node has no better one then, and its other port must not
    /// stay closed.
    static func read(_ settings: TLSSettings, atStart: Bool = false) throws(ConfigurationProblems)
        -> FileReading<NodeTLS>?
    {
        if settings.listen == nil { return nil }
        return try FileReading<NodeTLS>(settings.paths) { inEffect throws(ConfigurationProblems) in
            let reason: String
            do throws(TLSProblem) {
                let tls = try NodeTLS(settings)
                if atStart, inEffect == nil { return tls }
                guard let problem = tls.problem else { return tls }
                reason = "\(settings.certificate): \(problem)"
            } catch {
                reason = error.description
            }
            throw ConfigurationProblems(all: [.unreadable(path: "[tls]", reason: reason)])
        }
    }
}
