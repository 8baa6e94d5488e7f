/// The order in which a client tries the nodes of a registry, and when it goes on to the next.
/// The Swift library, the commands and `discovery forward` all follow this rule.
package struct Failover<Node: Equatable & Sendable>: Sendable {
    /// The first one is in use.
    package var order: [Node]

    package init(_ order: [Node]) { self.order = order }

    /// Whether every node would respond with this code: the request has worked, or is wrong. Any
    /// other code concerns only the node that gives it, including those of a bilibili node's
    /// time-out and rate limit.
    package static func isFinal(code: Int) -> Bool { [0, -304, -400, -403, -404].contains(code) }

    /// Puts a node that failed behind all others, if it is the one in use. When several requests
    /// fail at one node together, only the first of them switches to the next node.
    package mutating func moveOn(from node: Node) {
        guard order.first == node else { return }
        order.append(order.removeFirst())
    }
}
