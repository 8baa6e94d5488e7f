internal import DiscoveryCore
internal import DiscoveryWire

/// The instances of one app, sorted into those that would take traffic without a split, and others.
struct HealthyCount {
    private(set) var healthy: [JSONTree] = []
    private var others: [JSONTree] = []
    private var otherVersions: [String] = []
    private let states: InstanceStates

    private static let linesMax = 20

    /// `version`: nil for any.
    init(_ fields: [(String, String)], version: String?, at registry: RegistryConnection)
        throws(CommandFailure)
    {
        let answer = try registry.get(.fetchs, fields + [("status", "3"), ("format", "liveness")])
        states = InstanceStates(try answer.checked(""))
        let zones = answer.data.members.flatMap(\.value.instancesByZone)
        for instance in zones.flatMap(\.value.items) {
            if let version, case let own = Self.version(of: instance), own != version {
                otherVersions.append(own)
            } else if isHealthy(instance) {
                healthy.append(instance)
            } else {
                others.append(instance)
            }
        }
    }

    /// As `InstanceContent.effectiveVersion`.
    private static func version(of instance: JSONTree) -> String {
        let field = instance["version"].text
        let text = field.isEmpty ? instance["metadata"]["version"].text : field
        return String(decoding: Array(text.utf8)[...].trimmed, as: UTF8.self)
    }

    private func isHealthy(_ instance: JSONTree) -> Bool {
        let isExcluded = states.state(of: instance) == InstanceState.excluded.name
        guard let causes = states.causes(of: instance) else {
            return isExcluded && isAlive(instance)
        }
        return isAlive(instance) && causes.allSatisfy { $0 == Cause.split.name }
    }

    private func isAlive(_ instance: JSONTree) -> Bool {
        states.liveness(of: instance) == Liveness.healthy.name
    }

    private func reason(of instance: JSONTree) -> String {
        var state = states.state(of: instance)
        // The state names only the first cause, and a split is no reason here.
        if state == InstanceState.excluded.name {
            state = (isAlive(instance) ? InstanceState.waiting : .unknown).name
        }
        let health = instance["metadata"][Health.markKey].text
        return health.isEmpty ? state : "\(state): \(health)"
    }

    var explanation: [String] {
        var lines = others.prefix(Self.linesMax).map {
            Message.shown("\($0["hostname"].text) in \($0["zone"].text) is \(reason(of: $0))")
        }
        if others.count > Self.linesMax { lines.append("and \(others.count - Self.linesMax) more") }
        if others.isEmpty { lines.append("no further such instance is registered") }
        let versions = Set(otherVersions).sorted().prefix(8).map { $0.isEmpty ? "(none)" : $0 }
        if !versions.isEmpty {
            lines.append(Message.shown("other versions: \(versions.joined(separator: ", "))"))
        }
        return lines
    }

    var tree: JSONTree {
        .record([
            "healthy": states.annotating(.list(healthy)),
            "not_healthy": .list(
                others.map { states.annotating($0).adding(["reason": .text(reason(of: $0))]) }),
        ])
    }
}
