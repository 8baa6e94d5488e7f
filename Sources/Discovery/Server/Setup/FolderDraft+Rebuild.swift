internal import DiscoveryPlatform

/// Makes the source of a lost folder anew, from copies of the machines' `/etc/discovery`.
extension FolderDraft {
    /// Takes the files of the machine with the longest history. Returns the IDs of the operator's
    /// tokens, which are revoked because they were lost with the folder.
    mutating func rebuild() throws(ConfigurationProblems) -> [String] {
        if exists("discovery.toml") {
            throw ConfigurationProblems("\(path) still has its discovery.toml: leave out --rebuild")
        }
        let histories = try machines.filter { exists("\($0)/auth.toml") }.map {
            machine throws(ConfigurationProblems) in
            (machine, FolderHistory(try text(of: "\(machine)/\(FolderHistory.name)")))
        }
        guard let (machine, history) = histories.max(by: { $0.1.lines.count < $1.1.lines.count })
        else {
            throw ConfigurationProblems(
                "\(path) has no machine's files: copy /etc/discovery of each to \(path)/ADDRESS")
        }
        let newest = try file("auth.toml", of: machine)
        for (other, its) in histories {
            let isSame = try file("auth.toml", of: other) == newest
            // Machines with files of 2.0 have no history.
            let isAncestor =
                its.lines.last.map(history.lines.contains) ?? (isSame || !history.lines.isEmpty)
            if isAncestor { continue }
            throw ConfigurationProblems(
                "\(machine) and \(other) have files from different copies of the folder: compare "
                    + "their auth.toml in \(path), and delete the wrong one")
        }
        let names = Authority.describe(try file("node.crt", of: machine))?.names ?? []
        let own = try ConfigurationFile(path: "\(path)/\(machine)/discovery.toml")
        let source = ClusterSource.text(behind: own, names: names)
        let body = newest.drop { $0 != "\n" }.dropFirst()
        var acls = try ACLFile(path: "\(path)/auth.toml", text: String(body))
        var revoked: [String] = []
        if acls.principals.named("operator")?.tokens.isEmpty == false {
            (acls, revoked, _) = try acls.revoking(.all, of: "operator")
        }
        try put("auth.toml", acls.text)
        try put("ca.crt", try file("ca.crt", of: machine))
        try put("cluster.token", try file("cluster.token", of: machine), for: .owner)
        try put(FolderHistory.name, history.text, for: .owner)
        try put("discovery.toml", source)
        replacesEdits = true
        return revoked
    }

    private func file(_ name: String, of machine: String) throws(ConfigurationProblems) -> String {
        try ConfigurationFile.text(path: "\(path)/\(machine)/\(name)")
    }
}
