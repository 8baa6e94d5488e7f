internal import DiscoveryWire

/// The keys that Consul knows in a body. Others are ignored, because newer clients have more, and
/// logged, because most are misspelt.
struct ConsulKeys {
    private let names: [String]
    private let nested: [String: ConsulKeys]

    private init(_ plain: String, _ nested: [String: ConsulKeys] = [:]) {
        names = plain.split(separator: " ").map(String.init) + nested.keys
        self.nested = nested
    }

    private static let tenancy = "Namespace Partition PeerName Token CreateIndex ModifyIndex"
    private static let weights = ConsulKeys("Passing Warning")

    static let check = ConsulKeys(
        "ID CheckID Name ServiceID Notes Status Output TTL Interval Timeout HTTP Header Method "
            + "Body DisableRedirects TCP TCPUseTLS UDP GRPC GRPCUseTLS H2PING H2PingUseTLS "
            + "OSService Args ScriptArgs Script DockerContainerID Shell AliasNode AliasService "
            + "TLSServerName TLSSkipVerify SuccessBeforePassing FailuresBeforeWarning "
            + "FailuresBeforeCritical OutputMaxSize DeregisterCriticalServiceAfter Node "
            + "ServiceName ServiceTags Type Definition ExposedPort " + tenancy)

    static let service = ConsulKeys(
        "Kind ID Name Service Tags Address TaggedAddresses Port Ports SocketPath Meta "
            + "EnableTagOverride Proxy Connect Locality ContentHash Datacenter " + tenancy,
        ["Check": check, "Checks": check, "Weights": weights])

    static let catalog = ConsulKeys(
        "ID Node Address Datacenter TaggedAddresses NodeMeta SkipNodeUpdate Locality ServiceID "
            + "CheckID WriteRequest " + tenancy,
        ["Service": service, "Check": check, "Checks": check])

    static let update = ConsulKeys("Status Output")

    /// A sentence about the first few unknown keys; nil if there are none.
    func warning(about tree: JSONTree) -> String? {
        let found = unknown(in: tree, at: "")
        return found.isEmpty
            ? nil : "unknown keys ignored: " + found.prefix(4).joined(separator: ", ")
    }

    private func unknown(in tree: JSONTree, at path: String) -> [String] {
        if let items = tree.itemsIfAny {
            return items.enumerated().flatMap { unknown(in: $1, at: "\(path)[\($0)]") }
        }
        var found: [String] = []
        for member in tree.members where found.count < 4 {
            let prefix = path.isEmpty ? "" : path + "."
            let sent = member.name
            if let name = names.first(where: { ConsulObject.isSpelling(sent, of: $0.utf8.span) }) {
                found += nested[name]?.unknown(in: member.value, at: prefix + name) ?? []
            } else if ConsulObject.isSet(member.value) {
                let meant = Spelling.nearest(to: member.name, among: names)
                found.append(
                    "\"\(prefix)\(Message.quote(member.name))\"" + (meant.map { " (\($0)?)" } ?? "")
                )
            }
        }
        return found
    }
}
