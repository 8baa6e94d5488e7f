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

        package init() {}
    }

    package private(set) var hosts: [String] = []
    /// Machines that have a folder, but are no longer nodes.
    package private(set) var formerHosts: [String] = []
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
            return folder
        }
    }

    private init(_ path: String, _ request: Request) throws(ConfigurationProblems) {
        draft = FolderDraft(path)
        let nodes = try configure(request)
        let env = nodes[0].configuration.identity.env
        hosts = nodes.map(\.host)
        try requireSources()
        let authority = try authority()
        let tokens = try clusterTokens(request.rotation)
        let apps = ["\(env)/*", "\(AppKey.loadTestPrefix)*/*"]
        let operatorToken = try token(of: "operator", write: apps, isOperator: true)
        _ = try token(of: "prometheus", write: [], isOperator: false)
        let acls = try acls()
        let files = ClusterFiles(folder: draft.path, nodes: nodes)
        try draft.derive("operator.env", files.operatorVariables(operatorToken), for: .owner)
        for zone in Set(nodes.map(\.zone)).sorted() {
            try draft.derive("client-\(zone).env", files.clientVariables(in: zone))
        }
        try draft.derive("prometheus.yml", files.prometheusJobs)
        try draft.derive("deploy.sh", files.deployScript)
        for node in nodes {
            let host = node.host
            if written.contains(host) { throw ConfigurationProblems("\(host) is a file's name") }
            let key = try draft.keep("\(host)/node.key", for: .owner, orMake: Authority.newKey)
            let present = request.renewsCertificates ? nil : try draft.text(of: "\(host)/node.crt")
            try draft.put(
                "\(host)/node.crt", try authority.certificate(for: host, key: key, present: present)
            )
            try draft.put("\(host)/ca.crt", authority.certificates)
            try draft.put("\(host)/cluster.token", tokens, for: .owner)
            try draft.derive("\(host)/auth.toml", acls.text)
            try draft.derive("\(host)/install.sh", ClusterFiles.installScript)
            try draft.derive("\(host)/discovery.toml", node.text)
        }
        formerHosts = otherFolders()
    }

    /// Returns at least one node.
    private mutating func configure(_ request: Request) throws(ConfigurationProblems)
        -> [ClusterSource.Node]
    {
        let (name, path) = ("discovery.toml", "\(draft.path)/discovery.toml")
        guard let text = try draft.text(of: name) ?? request.env.map(ClusterFiles.source) else {
            throw ConfigurationProblems("\(draft.path) has no cluster yet: give --env and --zone")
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
        return nodes
    }

    /// A new secret or an empty ACL file would lock the running cluster's nodes and teams out.
    private func requireSources() throws(ConfigurationProblems) {
        let machines = hosts + otherFolders()
        for name in ["ca.crt", "cluster.token", "auth.toml"] {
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
            // Every machine gets this file.
            if certificates.contains("PRIVATE KEY") {
                throw ConfigurationProblems("ca.crt has a private key: move the key to ca.key")
            }
            return Authority(certificates: certificates, key: try draft.text(of: "ca.key"))
        }
        let key = try draft.keep("ca.key", for: .owner, orMake: Authority.newKey)
        let certificate = try Authority.newCertificate(for: key)
        try draft.put("ca.crt", certificate)
        return Authority(certificates: certificate, key: key)
    }

    private mutating func clusterTokens(_ rotation: TokenRotation?) throws(ConfigurationProblems)
        -> String
    {
        let name = "cluster.token"
        if try draft.text(of: name) != nil {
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
            return text.filter { !$0.isWhitespace }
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

    private func otherFolders() -> [String] {
        do {
            return try Folder(path: draft.path).names(countMax: .max).filter {
                !hosts.contains($0) && draft.exists("\($0)/node.key")
            }
        } catch {
            // The folder does not exist yet.
            return []
        }
    }
}
