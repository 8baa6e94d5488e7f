package import DiscoveryCore

/// The header in which a node's responses list what it can do: `Discovery-Capabilities: witness`.
package enum CapabilitiesHeader {
    package static let name = "Discovery-Capabilities"
    package static let value = names.map(\.name).joined(separator: ", ")

    private static let names: [(name: String, capability: Capabilities)] = [
        ("witness", .indirectChecks), ("traffic", .traffic), ("shaping", .shaping),
        ("compact", .compact),
        ("summary", .summary),
    ]

    /// Releases before 1.2 send no such header. Names of later ones are skipped.
    package static func read(_ value: String?) -> Capabilities {
        let listed = (value ?? "").utf8.split { $0 == UInt8(ascii: ",") || $0 <= 0x20 }
            .map(Substring.init)
        return Capabilities(names.filter { listed.contains($0.name[...]) }.map(\.capability))
    }
}
