/// The order in which a client tries nodes. It goes on to the next node after a failure, and after
/// a code that is not `ResultCode.isFinal`.
package struct Failover<Node: Equatable & Sendable>: Sendable {
    /// The first one is in use.
    package var order: [Node]

    package init(_ order: [Node]) { self.order = order }

    /// Puts a node that failed behind all others, if it is the one in use. When several requests
    /// fail at one node together, only the first of them switches to the next node.
    package mutating func moveOn(from node: Node) {
        guard order.first == node else { return }
        order.append(order.removeFirst())
    }
}
