internal import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryWire

/// Tells the nodes of one cluster from those of another that have got their addresses. A token does
/// not: a node without one takes any caller, and answers it.
///
/// Nodes send it with each call, and the receiver decides. bilibili nodes do neither.
package struct ClusterIdentity: Sendable, Equatable {
    package static let header: StaticString = "Discovery-Cluster"

    private let env: String
    /// Empty without `cluster.name`.
    private let name: String

    package init(env: String, name: String) { (self.env, self.name) = (env, name) }

    package init(value: String) {
        let pairs = Dictionary(QueryText.pairs(value.utf8.span)) { $1 }
        self.init(env: pairs["env"] ?? "", name: pairs["name"] ?? "")
    }

    /// Like `env=prod&name=shop`.
    package var value: String {
        FormText.join([("env", env)] + (name.isEmpty ? [] : [("name", name)]))
    }

    /// Names decide if both nodes have one, so they can be introduced node by node. Otherwise the
    /// envs decide.
    package func admits(_ other: ClusterIdentity) -> Bool {
        name.isEmpty || other.name.isEmpty ? env == other.env : name == other.name
    }

    /// Nil if the request is from this cluster, or does not say.
    package func rejection(of request: borrowing Request) -> Rejection? {
        guard let theirs = WebPages.text(of: Self.header, in: request),
            !admits(ClusterIdentity(value: theirs))
        else { return nil }
        return Rejection(
            "the nodes are of different clusters: the caller has \(Message.quote(theirs)), and the "
                + "called node \(value)", refusal: .forbidden)
    }
}
