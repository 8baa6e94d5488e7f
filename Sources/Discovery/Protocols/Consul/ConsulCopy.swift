internal import DiscoveryCore
package import DiscoveryProtocolKit
package import DiscoveryWire

/// Translates what Consul lists, for a mirror. A copy has no `ExternalIDs`, so the routes of an
/// agent never find it, and a client that looks for its own service before it registers sees none.
package enum ConsulCopy {
    private static let checksMax = 16

    /// `entry`: an item of `health/service`.
    package static func record(of entry: JSONTree) throws(Rejection) -> ForeignRecord {
        let node = node(entry["Node"])
        var service = try ConsulService(
            try ConsulObject(entry["Service"], at: "Service"), on: node, host: node.address)
        service.describe(asCopyOn: node)
        // Checks that keep the service out come first, so that the limit never drops them all.
        let all = entry["Checks"].items.map(check).sorted { $0.id < $1.id }
        let ranked = [Health.State.critical, .warning, .passing].flatMap { state in
            all.filter { $0.status == state.name }
        }
        var checks = ConsulCheckRules()
        checks.fixed = Array(ranked.prefix(checksMax))
        let parts = service.parts
        return ForeignRecord(
            app: entry["Service"]["Service"].text, hostname: "\(service.record.id)@\(node.name)",
            status: checks.status, version: parts.version, addresses: parts.addrs,
            metadata: parts.metadata + [.init(ConsulCheckRules.fixedKey, json: checks.fixed)])
    }

    private static func node(_ tree: JSONTree) -> ConsulNode {
        func texts(_ key: String) -> [String: String]? {
            let pairs = tree[key].members.map { ($0.name, $0.value.text) }
            return pairs.isEmpty ? nil : Dictionary(pairs) { $1 }
        }
        var node = ConsulNode(name: tree["Node"].text, address: tree["Address"].text)
        (node.id, node.isExternal) = (tree["ID"].textIfAny, true)
        (node.meta, node.taggedAddresses) = (texts("Meta"), texts("TaggedAddresses"))
        return node
    }

    /// The output of a passing check is left out, because each change of it would wake consumers.
    private static func check(_ tree: JSONTree) -> FixedCheck {
        let state = ConsulCheck.state(named: tree["Status"].text) ?? .critical
        return FixedCheck(
            id: tree["CheckID"].text, name: ConsulCheck.shortened(tree["Name"].text),
            status: state.name, notes: ConsulCheck.shortened(tree["Notes"].text),
            output: state == .passing ? "" : ConsulCheck.shortened(tree["Output"].text),
            isOfMachine: tree["ServiceID"].text.isEmpty ? true : nil)
    }
}
