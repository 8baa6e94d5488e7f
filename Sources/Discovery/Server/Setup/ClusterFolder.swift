internal import DiscoveryCore
internal import DiscoveryPlatform

/// Carries out `discovery init`: completes the source of a cluster in a folder, and derives the
/// files of each machine from it.
package struct ClusterFolder {
    /// What the folder lacks comes from here.
    package struct Request {
        package var env: String?
        /// A zone without hosts is removed. Other zones stay as they are.
        package var zones: [(name: String, hosts: [String])] = []
        package var renewsCertificates = false
        package var rotation: TokenRotation?
        /// Whether the folder has only copies of the machines' files.
        package var isRebuild = false

        package init() {}
    }

    package private(set) var hosts: [String] = []
    package private(set) var warnings: [String] = []
    private var draft: FolderDraft

    /// The paths within the folder.
    package var written: [String] { draft.changes.map(\.name) }

    /// Writes nothing if the request or the folder has a mistake.
    package static func update(_ path: String, by request: Request) throws(ConfigurationProblems)
        -> ClusterFolder
    {
        // The lock needs the folder, which a wrong request must not create.
        try ClusterFolder(path, request).draft.whileLocked { () throws(ConfigurationProblems) in
            let folder = try ClusterFolder(path, request)
            try folder.draft.write()
            folder.draft.protectSecrets()
            return folder
        }
    }

    private init(_ path: String, _ request: Request) throws(ConfigurationProblems) {
        draft = FolderDraft(path)
        if request.isRebuild {
            warnings = try draft.rebuild().map { "the operator's lost token \($0) is revoked" }
        }
        let (nodes, names) = try configure(request)
        let env = nodes[0].configuration.identity.env
        hosts = nodes.map(\.host)
        try requireSources()
        let authority = try authority()
        let formerTokens = try draft.text(of: "cluster.token")
        let tokens = try clusterTokens(request.rotation)
        _ = try draft.keep("auth.toml", for: .everybody) { ClusterFiles.acls }
        let apps = ["\(env)/*", "\(AppKey.loadTestPrefix)*/*"]
        let operatorToken = try token(of: "operator", write: apps, isOperator: true)
        _ = try token(of: "prometheus", write: [], isOperator: false)
        let acls = try acls()
        try acls.principals.requireUnknown(clusterTokens: NodeAdmission.tokens(in: tokens))
        try deriveOwnFiles(for: nodes, operatorToken: operatorToken)
        var state = [acls.text] + nodes.map(\.text)
        for host in hosts {
            let further = names.filter { $0 != host }
            state.append(try certify([host] + further, by: authority, request))
        }
        // The history comes before the copies, so that a kill leaves none that looks edited.
        var history = FolderHistory(try draft.text(of: FolderHistory.name))
        history.note(state, copied: [authority.certificates, tokens])
        try draft.put(FolderHistory.name, history.text, for: .owner)
        for node in nodes {
            let host = node.host
            try draft.put("\(host)/\(FolderHistory.name)", history.text, for: .owner)
            try draft.copy("\(host)/ca.crt", authority.certificates, isOldCopy: history.hasCopied)
            try draft.copy("\(host)/cluster.token", tokens, for: .owner) {
                $0 == formerTokens || history.hasCopied($0)
            }
            try draft.derive("\(host)/auth.toml", acls.text)
            try draft.derive("\(host)/install.sh", ClusterFiles.installScript)
            try draft.derive("\(host)/discovery.toml", node.text)
        }
        var seen: Set<String> = []
        warnings = (warnings + leftovers(beside: nodes)).filter { seen.insert($0).inserted }
    }

    /// The files for the workstation, for clients and for Prometheus.
    private mutating func deriveOwnFiles(for nodes: [ClusterSource.Node], operatorToken: String)
        throws(ConfigurationProblems)
    {
        let files = ClusterFiles(folder: draft.path, nodes: nodes)
        try draft.derive("operator.env", files.operatorVariables(operatorToken), for: .owner)
        for zone in Set(nodes.map(\.zone)).sorted() {
            try draft.derive("client-\(zone).env", files.clientVariables(in: zone))
        }
        try draft.derive("prometheus.yml", files.prometheusJobs)
        try draft.derive("deploy.sh", files.deployScript)
    }

    /// `names`: the node's host comes first.
    private mutating func certify(_ names: [String], by authority: Authority, _ request: Request)
        throws(ConfigurationProblems) -> String
    {
        let host = names[0]
        if written.contains(host) || host == FolderHistory.name {
            throw ConfigurationProblems("\(host) is a file's name")
        }
        let key = try draft.keep("\(host)/node.key", for: .owner, orMake: Authority.newKey)
        let certificate = try authority.certificate(
            for: names, key: key, present: try draft.text(of: "\(host)/node.crt"),
            isRenewed: request.renewsCertificates, warnings: &warnings)
        try draft.put("\(host)/node.crt", certificate)
        warnings += authority.warnings(about: certificate, of: host)
        return certificate
    }

    private func leftovers(beside nodes: [ClusterSource.Node]) -> [String] {
        let current = nodes.map { "client-\($0.zone).env" }
        let zones = draft.names.filter {
            $0.hasPrefix("client-") && $0.hasSuffix(".env") && !current.contains($0)
        }
        return draft.machines.filter { !hosts.contains($0) }.map {
            "\($0) is no longer a node: stop its service, and delete \(draft.path)/\($0)"
        } + zones.map { "the zone of \($0) has no node any more: delete \(draft.path)/\($0)" }
    }

    /// Returns at least one node, and the further names of all certificates.
    private mutating func configure(_ request: Request) throws(ConfigurationProblems)
        -> (nodes: [ClusterSource.Node], names: [String])
    {
        let (name, path) = ("discovery.toml", "\(draft.path)/discovery.toml")
        let present = try draft.text(of: name)
        if present?.allSatisfy(\.isWhitespace) == true {
            throw ConfigurationProblems("\(path) is empty: restore it, or delete it")
        }
        guard let text = present ?? request.env.map(ClusterFiles.source) else {
            let remedy = draft.machines.isEmpty ? "--env and --zone" : "--rebuild"
            throw ConfigurationProblems("\(draft.path) has no cluster yet: give \(remedy)")
        }
        if let env = request.env { try ClusterSource.check(env, isNameOf: "an env") }
        if Set(request.zones.map(\.name)).count < request.zones.count {
            throw ConfigurationProblems("give each zone once, with all its machines")
        }
        var source = try ClusterSource(path: path, text: text)
        for (name, hosts) in request.zones {
            source = try source.setting(try ClusterSource.Zone(name: name, hosts: hosts))
        }
        let nodes = try source.nodes()
        guard let env = nodes.first?.configuration.identity.env else {
            throw ConfigurationProblems("the cluster has no node: give --zone NAME=HOST,HOST")
        }
        try ClusterSource.check(env, isNameOf: "an env")
        guard request.env ?? env == env else {
            throw ConfigurationProblems("\(path) has the env \(env): use another folder")
        }
        try draft.put(name, source.text)
        return (nodes, try source.names())
    }

    /// A new secret or an empty ACL file or history would lock the running cluster's nodes and
    /// teams out.
    private func requireSources() throws(ConfigurationProblems) {
        let machines = hosts + draft.machines
        for name in ["ca.crt", "cluster.token", "auth.toml", FolderHistory.name] {
            guard try draft.text(of: name)?.allSatisfy(\.isWhitespace) ?? true,
                let machine = machines.first(where: { draft.exists("\($0)/\(name)") })
            else { continue }
            throw ConfigurationProblems(
                "\(draft.path)/\(name) is missing or empty: restore it, or copy \(machine)/\(name)")
        }
    }

    /// The key is written first, so a certificate without its key is always the operator's doing.
    private mutating func authority() throws(ConfigurationProblems) -> Authority {
        if let certificates = try draft.text(of: "ca.crt") {
            return try Authority(certificates: certificates, key: try draft.text(of: "ca.key"))
        }
        let key = try draft.keep("ca.key", for: .owner, orMake: Authority.newKey)
        let certificate = try Authority.newCertificate(for: key)
        try draft.put("ca.crt", certificate)
        return try Authority(certificates: certificate, key: key)
    }

    private mutating func clusterTokens(_ rotation: TokenRotation?) throws(ConfigurationProblems)
        -> String
    {
        let name = "cluster.token"
        if draft.exists(name) {
            var admission = NodeAdmission()
            admission.tokenFile = "\(draft.path)/\(name)"
            _ = try admission.readTokens()
        }
        let present = try draft.keep(name, for: .owner) { Token.make() + "\n" }
        let tokens = try rotation?.applied(to: present) ?? present
        try draft.put(name, tokens, for: .owner)
        return tokens
    }

    private func acls() throws(ConfigurationProblems) -> ACLFile {
        try ACLFile(path: "\(draft.path)/auth.toml", text: try draft.text(of: "auth.toml") ?? "")
    }

    /// Makes a token only if its file is missing, so a revoked token stays revoked. The ACL file
    /// comes first: a kill then leaves a digest that nobody can use, and never a useless token.
    private mutating func token(of name: String, write: [String], isOperator: Bool)
        throws(ConfigurationProblems) -> String
    {
        if let text = try draft.text(of: "\(name).token") {
            let token = text.filter { !$0.isWhitespace }
            if !token.isEmpty { return token }
            throw ConfigurationProblems(
                "\(draft.path)/\(name).token is empty: restore it, or delete it to get a new token")
        }
        let acls = try acls()
        let new =
            acls.principals.named(name) == nil
            ? try NewToken(for: name, write: write, read: ["*"], isOperator: isOperator)
            : try NewToken(for: name, write: [])
        try draft.put("auth.toml", try acls.adding(new).text)
        try draft.put("\(name).token", new.token + "\n", for: .owner)
        return new.token
    }
}
