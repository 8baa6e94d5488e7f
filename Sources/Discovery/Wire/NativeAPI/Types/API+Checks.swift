import DiscoveryCore

extension API {
    /// A health check of an instance, whichever protocol or source has brought it.
    package struct Check: JSONRecord {
        package var name = ""
        /// The name of a `Health.State`.
        package var state = Health.State.passing.name
        package var output = ""
        /// Whether the state comes from a Consul client or a mirrored Consul, and not from a node.
        package var isReported = false

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("name", &name)
            member("state", &state)
            member("output", &output)
            member("reported", &isReported)
        }
    }
}

extension API.Check {
    /// The metadata in which Consul's API keeps the IDs and names of the declared checks.
    package static let consulKey = "discovery.consul.checks"

    static func all(of instance: Instance) -> [API.Check] {
        let (content, declared) = (instance.content, instance.declared)
        var checks = declared.checks.enumerated().map { index, declaration in
            var check = API.Check()
            check.name = declaration.title
            if let found = instance.conditions.check?.narrowed(to: index) {
                (check.state, check.output) = (found.state.name, String(text: found.reason.text))
            }
            return check
        }
        let reports = content.json(for: OperatorActions.reportsKey)
        for (position, entry) in zip(0..<Declarations.checksMax, content.json(for: consulKey).items)
        {
            guard let index = declared.index(ofCheckAt: position) else { continue }
            checks[index].name = entry["name"].textIfAny ?? entry["id"].text
            // An expired TTL outweighs the last report.
            if checks[index].state == Health.State.passing.name {
                checks[index].take(report: reports[entry["id"].text])
            }
        }
        return checks
            + content.json(for: MachineRecords.fixedChecksKey).items.map { entry in
                var check = API.Check()
                check.name = entry["name"].text
                check.take(report: entry)
                return check
            }
    }

    private mutating func take(report: JSONTree) {
        guard let status = report["status"].textIfAny else { return }
        (state, isReported) = (status, true)
        output = [report["output"].text, report["notes"].text].first { !$0.isEmpty } ?? ""
    }
}

extension InstanceContent {
    /// Any client can write the metadata, so a value that is no JSON counts as absent.
    func json(for key: String) -> JSONTree {
        guard let bytes = value(for: key) else { return .null }
        do { return try JSONTree.read(Array(bytes).span, key) } catch { return .null }
    }
}

extension DiscoveryCore.Check {
    fileprivate var title: String {
        kind == .ttl ? "TTL" : "\(kind.rawValue)://\(authority)\(path)"
    }
}
