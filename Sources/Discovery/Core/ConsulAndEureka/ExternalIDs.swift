/// The IDs by which a foreign protocol knows an instance. They name neither app nor host, and may
/// repeat from machine to machine.
package struct ExternalIDs {
    /// The metadata keys of `ids` and `hosts`, with one in a line.
    package static let idsKey = "discovery.ids"
    package static let hostsKey = "discovery.hosts"
    /// The metadata key of a further name of the machine, or of the instance; see `alias`.
    package static let aliasKey = "discovery.alias"
    private static let hostsMax = 2
    private static let idsMax = 1 + Declarations.checksMax

    /// The ID of the instance, then one for each of its checks.
    package let ids: ArraySlice<ArraySlice<UInt8>>
    /// The instance's address, then the machine that has registered it, if that is another.
    package let hosts: ArraySlice<ArraySlice<UInt8>>

    /// Nil if the instance has none.
    package init?(_ content: InstanceContent) {
        guard let ids = content.value(for: Self.idsKey) else { return nil }
        func lines(_ text: ArraySlice<UInt8>, _ countMax: Int) -> ArraySlice<ArraySlice<UInt8>> {
            text.split(separator: UInt8(ascii: "\n"), maxSplits: countMax).prefix(countMax)
        }
        self.ids = lines(ids, Self.idsMax)
        hosts = lines(content.value(for: Self.hostsKey) ?? [], Self.hostsMax)
    }

    /// The value of `hostsKey`.
    package static func hosts(address: String, machine: String) -> String {
        address == machine ? machine : "\(address)\n\(machine)"
    }

    /// The value of `aliasKey` for a second hostname. No machine has a space in its name.
    package static func alias(hostname: [UInt8]) -> [UInt8] { "hostname ".utf8 + hostname }

    /// The machine that the registration came from.
    var machine: ArraySlice<UInt8>? { hosts.last }
    /// Whether the instance has registered from its own address, and so needs no proxy.
    var isDirect: Bool { hosts.count < 2 }
}

extension Instance {
    /// The index in `declared.checks` of the check with this external ID.
    package func index(ofCheck id: [UInt8]) -> Int? {
        ExternalIDs(content)?.ids.dropFirst().firstIndex { $0.elementsEqual(id) }
            .flatMap { declared.index(ofCheckAt: $0 - 1) }
    }
}
