internal import DiscoveryCore

/// Which apps of an env need a person.
struct AppConditions {
    /// The most urgent first.
    enum Condition: String, CaseIterable, Comparable {
        /// No instance is serving, although the app has instances or consumers.
        case down
        case failingOpen = "failing_open"
        /// Some instances are failing or unreachable.
        case degraded
        /// The app has lost its last instance, and nobody reads it at this node.
        case empty
        case well

        static func < (one: Condition, other: Condition) -> Bool {
            allCases.firstIndex(of: one) ?? 0 < allCases.firstIndex(of: other) ?? 0
        }
    }

    /// By appid. Also has the apps that list no instance.
    private(set) var all: [String: Condition] = [:]

    /// `failingOpen`: appids.
    init(_ census: AppCensus, env: [UInt8], failingOpen: Set<String>) {
        let consumers = census.activeConsumers()
        for figures in census.apps {
            let (key, states) = (figures.app.packed, figures.states)
            guard key[figures.app.env.range].elementsEqual(env), !Node.isNodesApp(key.span) else {
                continue
            }
            let id = String(decoding: key[figures.app.appid.range], as: UTF8.self)
            all[id] =
                if failingOpen.contains(id) {
                    .failingOpen
                } else if states.total == 0, consumers[figures.app] == nil {
                    .empty
                } else if states[.serving] == 0 {
                    .down
                } else {
                    states[.failing] + states[.unreachable] > 0 ? .degraded : .well
                }
        }
    }

    func apps(_ condition: Condition) -> [String] {
        all.filter { $0.value == condition }.keys.sorted()
    }
}
