/// Makes one list of the problems of several nodes. One fault is then one problem, however many
/// nodes it concerns and however many have seen it.
extension API.Problem {
    static let appsMax = 10
    /// How many different causes of one kind are spelled out.
    private static let causesMax = 4

    package var isCritical: Bool { severity == Problem.Severity.critical.rawValue }
    package var isOfApps: Bool { Problem.Kind(rawValue: kind)?.isOfApps == true }

    var examples: String {
        apps.isEmpty
            ? "" : ", such as \(apps.map { "\($0.env)/\($0.appid)" }.joined(separator: ", "))"
    }

    /// Makes `text` of its parts.
    package mutating func compose() { text = "\(cause)\(examples): \(remedy)" }

    package func seen(by reporter: String) -> Self {
        var problem = self
        problem.seenBy = [reporter]
        return problem
    }

    /// Has each problem of an app once, and each other kind once. The critical ones come first.
    /// `nodeCount`: if so many nodes have seen a problem, it does not name them.
    package static func joined(_ all: [Self], among nodeCount: Int) -> [Self] {
        let distinct = grouped(all) { [$0.kind, $0.subject] }.map(merged)
        let kinds = grouped(distinct) { [$0.kind, $0.isOfApps ? $0.subject : ""] }
        let joined = kinds.map { join($0, among: nodeCount) }
        return joined.filter(\.isCritical) + joined.filter { !$0.isCritical }
    }

    /// `all` are of one kind.
    private static func join(_ all: [Self], among nodeCount: Int) -> Self {
        let alike = grouped(all) { [$0.cause(naming: ""), $0.witnesses(among: nodeCount)] }
        var causes = alike.map { same in
            same[0].cause(naming: Message.each(of: same.map(\.node))) + merged(same).examples
                + same[0].witnesses(among: nodeCount)
        }
        if causes.count > causesMax {
            causes = causes.prefix(causesMax) + ["and \(causes.count - causesMax) more"]
        }
        var problem = merged(all)
        problem.subject = all.map(\.subject).joined(separator: ", ")
        if all.count > 1 { problem.node = "" }
        problem.cause = causes.joined(separator: "; ")
        problem.remedy = grouped(all) { [$0.remedy] }.map(\.[0].remedy).joined(separator: "; ")
        // A node that reports a problem is running.
        if problem.kind == Problem.Kind.peerUnreachable.rawValue,
            all.contains(where: { problem.seenBy.contains(where: $0.isAbout) })
        {
            problem.cause = "the network is partitioned: \(problem.cause)"
            problem.remedy = "repair the network between these nodes"
        }
        problem.text = "\(problem.cause): \(problem.remedy)"
        return problem
    }

    /// As grave as any node sees it, and since the first has seen it.
    private static func merged(_ all: [Self]) -> Self {
        var problem = all.first(where: \.isCritical) ?? all[0]
        problem.blocksRestart = all.contains(where: \.blocksRestart)
        problem.beginTimestamp = all.compactMap(\.beginTimestamp).min()
        problem.seenBy = Set(all.flatMap(\.seenBy)).sorted()
        problem.apps = grouped(all.flatMap(\.apps)) { [$0.env, $0.appid] }.prefix(appsMax).map(
            \.[0])
        return problem
    }

    private func cause(naming name: String) -> String {
        node.isEmpty ? cause : cause.replacing(node, with: name)
    }

    private func isAbout(_ name: String) -> Bool { node == name || node.hasPrefix("\(name) (") }

    /// Empty if all nodes have seen the problem, or only the node that it is about.
    private func witnesses(among nodeCount: Int) -> String {
        // After a partition has outlasted a lease, each side counts only its own nodes.
        let isOfAll = seenBy.count == nodeCount && kind != Problem.Kind.peerUnreachable.rawValue
        return isOfAll || seenBy.allSatisfy(isAbout)
            ? "" : " (seen by \(seenBy.joined(separator: ", ")))"
    }

    /// In the order of the groups' first items.
    private static func grouped<Item>(_ all: [Item], by key: (Item) -> [String]) -> [[Item]] {
        Dictionary(grouping: all.indices) { key(all[$0]) }.values.sorted { $0[0] < $1[0] }
            .map { $0.map { all[$0] } }
    }
}

extension Message {
    /// One or several names as the subject of a verb in the singular.
    package static func each(of names: [String]) -> String {
        (names.count > 1 ? "each of " : "") + list(names)
    }

    package static func list(_ names: [String]) -> String {
        let head = names.dropLast().joined(separator: ", ")
        return (head.isEmpty ? "" : "\(head) and ") + (names.last ?? "")
    }
}
