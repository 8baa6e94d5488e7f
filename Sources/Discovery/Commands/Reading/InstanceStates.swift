internal import DiscoveryCore
internal import DiscoveryWire

/// The states of the instances in a response with `format=liveness`. Nodes before release 1.3 tell
/// only the status.
struct InstanceStates {
    /// The entries of `not_serving`.
    let all: [JSONTree]
    private let byKey: [[String]: JSONTree]

    init(notServing: [JSONTree]) {
        all = notServing
        byKey = Dictionary(notServing.map { (Self.key(of: $0), $0) }) { $1 }
    }

    init(_ answer: RegistryConnection.Answer) {
        self.init(notServing: answer.tree["not_serving"].items)
    }

    private static func key(of instance: JSONTree) -> [String] {
        ["appid", "zone", "hostname"].map { instance[$0].text }
    }

    func state(of instance: JSONTree) -> String {
        let usual: InstanceState = instance["status"].integer == 1 ? .serving : .waiting
        return byKey[Self.key(of: instance)]?["state"].textIfAny ?? usual.name
    }

    func liveness(of instance: JSONTree) -> String {
        byKey[Self.key(of: instance)]?["liveness"].textIfAny ?? Liveness.healthy.name
    }

    /// The names of all that keeps the instance out of traffic; nil if the node does not say.
    func causes(of instance: JSONTree) -> [String]? {
        if instance["status"].integer == 1 { return [] }
        return byKey[Self.key(of: instance)]?["causes"].itemsIfAny?.map(\.text)
    }

    /// Gives each instance in the tree its `state` and its `liveness`.
    func annotating(_ tree: JSONTree) -> JSONTree {
        if let items = tree.itemsIfAny { return .list(items.map(annotating)) }
        guard let members = tree.membersIfAny else { return tree }
        if tree["hostname"].textIfAny != nil {
            return tree.adding([
                "state": .text(state(of: tree)), "liveness": .text(liveness(of: tree)),
            ])
        }
        return .object(members.map { .init(name: $0.name, value: annotating($0.value)) })
    }
}
