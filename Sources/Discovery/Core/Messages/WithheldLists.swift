/// What a node withholds after its start, why, and for how long.
package struct WithheldLists: Equatable, Sendable {
    package enum Cause: Sendable {
        case protection
        case refusedBySeeds
        case shortApp
        case earlierList
    }

    package let cause: Cause
    /// Nil while the node copies the registry.
    let remaining: TimeSpan?
    /// The first few short apps.
    package var apps: [AppKey] = []

    /// A sentence without its subject, which is the node.
    package var predicate: String {
        let subject =
            switch cause {
            case .protection: "all lists, because of enableprotect"
            case .refusedBySeeds: "all lists, because its seeds refuse it"
            case .shortApp: "the lists of apps whose instances are still registering again"
            case .earlierList:
                "its lists from consumers that have one from before, because it may lack instances"
            }
        let seconds = remaining.map { ($0 + TimeSpan.second - .nanosecond) / TimeSpan.second }
        let time = seconds.map { "for up to \(max(1, $0)) s more" } ?? "until its copy is complete"
        return "has just started, and \(time) withholds \(subject)"
    }

    var outcome: Outcome {
        .refused(.notReady, "this node \(predicate): ask another node, or try again")
    }
}
