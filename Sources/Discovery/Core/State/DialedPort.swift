/// The port at which nodes can be called. Under `tls.only`, a node's address only names the node,
/// so whatever tells an operator or a client where to call goes through this type.
package struct DialedPort: Equatable, Sendable {
    /// Nil if nodes listen at their own addresses.
    package let tls: UInt16?

    package init(tls: UInt16? = nil) { self.tls = tls }

    /// Both addresses are host:port.
    package func address(of node: String) -> String {
        guard let tls, tls != 0, let colon = node.lastIndex(of: ":") else { return node }
        return "\(node[...colon])\(tls)"
    }
}
