internal import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryWire

/// Nodes send their cluster with each call, and the receiver decides. bilibili nodes do neither.
extension ClusterIdentity {
    package static let header: StaticString = "Discovery-Cluster"

    package init(value: String) {
        let pairs = Dictionary(QueryText.pairs(value.utf8.span)) { $1 }
        self.init(env: pairs["env"] ?? "", name: pairs["name"] ?? "")
    }

    /// Like `env=prod&name=shop`.
    package var value: String {
        FormText.join([("env", env)] + (name.isEmpty ? [] : [("name", name)]))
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
