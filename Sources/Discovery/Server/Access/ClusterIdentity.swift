internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// Tells the nodes of one cluster from those of another that have got their addresses. A token does
/// not: a node without one takes any caller, and answers it.
///
/// Nodes send it with each call, and the receiver decides. bilibili nodes do neither.
struct ClusterIdentity: Sendable, Equatable {
    static let header: StaticString = "Discovery-Cluster"

    /// Like `env=prod` and `name=shop`, percent-encoded. Nil without `cluster.name`.
    private let env: String
    private let name: String?

    init(env: String, name: String) {
        self.env = FormText.join([("env", env)])
        self.name = name.isEmpty ? nil : FormText.join([("name", name)])
    }

    var value: String { env + (name.map { "&\($0)" } ?? "") }

    /// Names decide if both nodes have one, so they can be introduced node by node. Otherwise the
    /// envs decide.
    func admits(_ value: String) -> Bool {
        let theirs = value.split(separator: "&")
        let decisive = theirs.contains { $0.hasPrefix("name=") } ? name ?? env : env
        return theirs.contains { $0 == decisive }
    }

    /// Nil if the request is from this cluster, or does not say.
    func rejection(of request: borrowing Request) -> Rejection? {
        let theirs = request.withHeader(Self.header) { value -> String? in
            guard let value else { return nil }
            return String(decoding: value.copied, as: UTF8.self)
        }
        guard let theirs, !admits(theirs) else { return nil }
        return Rejection(
            "the nodes are of different clusters: the caller has \(Message.quote(theirs)), and the "
                + "called node \(value)", refusal: .forbidden)
    }
}
