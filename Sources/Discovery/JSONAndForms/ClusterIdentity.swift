/// Tells the nodes of one cluster from those of another that have got their addresses. A token does
/// not: a node without one takes any caller, and answers it.
package struct ClusterIdentity: JSONRecord {
    package private(set) var env = ""
    /// Empty without `cluster.name`.
    package private(set) var name = ""

    package init() {}

    package init(env: String, name: String) { (self.env, self.name) = (env, name) }

    package mutating func map(_ member: inout JSONMembers) {
        member("env", &env)
        member("name", &name)
    }

    /// Names decide if both nodes have one, so they can be introduced node by node. Otherwise the
    /// envs decide.
    package func admits(_ other: ClusterIdentity) -> Bool {
        name.isEmpty || other.name.isEmpty ? env == other.env : name == other.name
    }
}
