internal import DiscoveryPlatform

/// The environment variables of bilibili/discovery and of this project. They fill what the file
/// leaves out.
struct ConfigurationEnvironment: Sendable, Equatable {
    /// The variables that are set, by name. Only those in `names` are kept.
    var variables: [String: String]

    /// Which variable fills which key. The Go SDK reads `DISCOVERY_NODES` too, for the same nodes.
    /// `DISCOVERY_TOKEN` keeps a secret out of a file that many may read.
    static let keys: [(variable: String, table: String, key: String)] = [
        ("REGION", "env", "region"),
        ("ZONE", "env", "zone"),
        ("DEPLOY_ENV", "env", "DeployEnv"),
        ("HOSTNAME", "env", "host"),
        (nodesVariable, "", "nodes"),
        ("DISCOVERY_TOKEN", "cluster", "token"),
    ]

    /// Holds addresses joined by commas.
    static let nodesVariable = "DISCOVERY_NODES"

    static let names = keys.map(\.variable) + StateHome.variables

    init(_ variables: [String: String]) {
        self.variables = variables.filter { Self.names.contains($0.key) }
    }

    var stateHome: String { StateHome.path { variables[$0] } }

    var hasNodes: Bool { !variables[Self.nodesVariable, default: ""].isEmpty }

    var isPlaceless: Bool {
        ["ZONE", "DEPLOY_ENV"].allSatisfy { variables[$0, default: ""].isEmpty }
    }

    /// The variables as keys of the file. Empty ones count as unset.
    var entries: [SettingEntry] {
        Self.keys.compactMap { variable, table, key in
            guard let value = variables[variable], !value.isEmpty else { return nil }
            let items = value.split(separator: ",").map { SettingValue.string(String($0)) }
            return SettingEntry(
                origin: "the environment", spelling: variable, table: table, key: key,
                value: variable == Self.nodesVariable ? .list(items) : .string(value))
        }
    }
}
