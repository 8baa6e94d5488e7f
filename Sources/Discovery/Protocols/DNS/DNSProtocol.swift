package import DiscoveryPlatform
package import DiscoveryProtocolKit

/// An authoritative name server for the apps of the registry. It does no recursion for callers.
package struct DNSProtocol: MessageProtocol {
    package static let name = "dns"

    package let listen: ServerAddress?
    private let settings: DNSSettings

    package init(reading reader: inout some SettingsReader) {
        listen = reader.listener("dns.listen")
        settings = DNSSettings(reading: &reader)
    }

    package func codec(in context: ProtocolContext) -> any MessageCodec {
        DNSCodec(settings, node: context.node, seed: .random(in: 0...UInt64.max))
    }
}
