internal import DiscoveryConsul
internal import DiscoveryCore

/// What is kept of one app between queries: its index, and what each name makes of each instance.
/// After a change, the records of a name take some passes over plain numbers.
final class DNSApp {
    /// What one selection makes of one instance.
    struct Choice {
        /// Within its zone; 0 if it has no part in balancing.
        var weight: Int64 = 0
        /// As in `DNSHostTable`; -1 if the instance has no record.
        var host: Int32 = -1
        /// The host in the other IP family; -1 if there is none.
        var otherFamily: Int32 = -1
        /// The number of host and port together; -1 without a port.
        var endpoint: Int32 = -1
        var port: UInt16 = 0
        var kind = DNSHost.Kind.name
        var isSelected = false
        var hasWarningWeight = false
    }

    private struct Name {
        let selection: DNSSelection
        /// By the number of the instance. Those that came after the last query are missing.
        var choices: [Choice] = []
        /// Nil if there was no query since the last change.
        var targets: DNSTargets?
    }

    /// Clients invent names.
    static let namesMax = 64
    /// The memory that a name takes for each instance, with records of all types.
    private static let choiceBytes = 96
    /// Parsing an instance is at least so much more work than judging it or weighing it.
    private static let (judgingRatio, weighingRatio) = (8, 64)

    /// The view that `index` and all targets are of.
    private weak var view: AppView?
    private var index = DNSIndex()
    private var hosts = DNSHostTable()
    private var endpoints: [DNSRecords.Item: Int32] = [:]
    /// The most recently used last.
    private var names: [Name] = []
    /// Whether there was a query since `DNSCache` last looked.
    var isAsked = false

    /// Roughly the memory that is kept.
    var byteCount: Int {
        1_000 + 3 * index.byteCount
            + names.count * (1_000 + index.instances.count * Self.choiceBytes)
    }

    /// Nil unless they have been made from this very view.
    func knownTargets(in view: AppView, _ selection: DNSSelection) -> DNSTargets? {
        self.view === view && bringForward(selection) ? names[names.count - 1].targets : nil
    }

    /// `work` grows by the bytes of instances that take as long to parse.
    func makeTargets(
        in view: AppView, _ selection: DNSSelection, ownZone: [UInt8], work: inout Int
    ) -> DNSTargets {
        if self.view !== view { work += follow(view) }
        if !bringForward(selection), names.count == Self.namesMax { names.removeFirst() }
        var name =
            names.last?.selection == selection ? names.removeLast() : Name(selection: selection)
        for instance in index.instances[name.choices.count...] {
            let parses = selection.isConsul && !instance.knowsConsul
            work += instance.instance.byteCount / (parses ? 1 : Self.judgingRatio)
            name.choices.append(choice(of: instance, selection))
        }
        work += view.byteCount / Self.weighingRatio
        let targets = DNSTargets(
            view, index, selection, name.choices, hosts: hosts.all, endpointCount: endpoints.count,
            ownZone: ownZone)
        name.targets = targets
        names.append(name)
        return targets
    }

    /// Returns false for a name that is not kept.
    private func bringForward(_ selection: DNSSelection) -> Bool {
        guard let position = names.lastIndex(where: { $0.selection == selection }) else {
            return false
        }
        if position < names.count - 1 { names.append(names.remove(at: position)) }
        return true
    }

    /// Returns the bytes of the instances that were parsed.
    private func follow(_ view: AppView) -> Int {
        self.view = view
        for position in names.indices { names[position].targets = nil }
        guard index.isWasteful(for: view) else { return index.follow(view) }
        let earlier = exchange(&index, with: DNSIndex())
        (names, hosts, endpoints) = ([], DNSHostTable(), [:])
        return index.follow(view, reusing: earlier)
    }

    /// Consul's API chooses the zones before it looks at tags: the primary of another data centre
    /// does not stand in for a failed one.
    private func choice(of parsed: DNSInstance, _ selection: DNSSelection) -> Choice {
        let address = parsed.address(for: selection)
        guard selection.isConsul ? parsed.consul.isListed : address != nil else { return Choice() }
        var choice = Choice(weight: parsed.instance.reducedWeight)
        guard let address else { return choice }
        choice.isSelected = true
        choice.hasWarningWeight = selection.isConsul && parsed.consul.hasWarningWeight
        guard let host = address.host else { return choice }
        (choice.host, choice.kind, choice.port) = (hosts.number(of: host), host.kind, address.port)
        if let other = address.otherFamily { choice.otherFamily = hosts.number(of: other) }
        if address.port == 0 { return choice }
        let endpoint = DNSRecords.Item(host: choice.host, port: address.port)
        choice.endpoint = endpoints[endpoint] ?? Int32(endpoints.count)
        endpoints[endpoint] = choice.endpoint
        return choice
    }
}
