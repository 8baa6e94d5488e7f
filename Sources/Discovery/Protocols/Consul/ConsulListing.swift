package import DiscoveryCore

/// What DNS under `consul` needs to give the instances and weights of Consul's HTTP API.
package struct ConsulListing: Sendable {
    /// Whether the instance counts when zones are chosen, and can be listed.
    package let isListed: Bool
    /// Nil unless a check warns.
    private let warned: ConsulRecord?

    /// Whether `weight` may differ from the passing one.
    package var hasWarningWeight: Bool { warned?.warningWeight != nil }

    package init(_ instance: Instance) {
        let content = instance.shown
        isListed = instance.hasEntry
        let mayWarn =
            instance.conditions.health?.state == .warning
            || instance.conditions.machine != nil
            || [ConsulCheckRules.reportsKey, ConsulCheckRules.fixedKey].contains {
                content.value(for: $0) != nil
            }
        let warns = mayWarn && ConsulEntry(instance)?.isPassing == false
        warned = warns ? ConsulRecord.of(instance) : nil
    }

    /// `Weights.Warning` while a check warns. `passing`: the weight that Consul's API shows.
    package func weight(of instance: Instance, passing: Int64) -> Int64 {
        warned?.warningWeight(of: instance, shownAs: passing) ?? passing
    }
}
