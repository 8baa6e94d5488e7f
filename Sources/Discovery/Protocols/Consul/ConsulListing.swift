package import DiscoveryCore
package import DiscoveryProtocolKit

/// What DNS under `consul` needs to give the instances and weights of Consul's HTTP API.
package struct ConsulListing: Sendable {
    /// Whether the instance counts when zones are chosen, and can be listed.
    package let isListed: Bool
    private let mayWarn: Bool

    package init(_ instance: Instance, _ facts: InstanceFacts) {
        let content = instance.shown
        isListed = instance.hasEntry(facts)
        mayWarn =
            instance.conditions.health?.state == .warning
            || instance.conditions.machine != nil
            || [ConsulChecks.reportsKey, ConsulChecks.fixedKey].contains {
                content.value(for: $0) != nil
            }
    }

    /// `Weights.Warning` while a check warns. `passing`: the weight that Consul's API shows.
    package func weight(of instance: Instance, passing: Int64) -> Int64 {
        guard mayWarn, let entry = ConsulEntry(instance, InstanceFacts(instance), weight: passing),
            !entry.isPassing
        else { return passing }
        return entry.service.weights.warning
    }
}
