internal import DiscoveryCore
package import DiscoveryProtocolKit
package import DiscoveryShared

struct DNSSettings: Equatable, Sendable {
    var domain = "discovery"
    var ttl = 5
    /// For callers outside private networks. 1232 bytes pass any IPv6 path without fragments.
    var datagramBytesMax = 1_232
    var resolvesHosts = true
    var servesConsul = false
    var truncatesConsul = false
}

/// An authoritative name server for the apps of the registry. It does no recursion for callers.
package struct DNSProtocol: MessageProtocol {
    package static let name = "dns"

    package let listen: ServerAddress?
    private var settings = DNSSettings()

    /// Leaves room for the name of an IPv6 address below the domain.
    private static let domainBytesMax = 200

    package init(reading reader: inout some SettingsReader) {
        listen = reader.listener("dns.listen")
        settings.domain = reader.name("dns.domain", default: settings.domain)
        reader.integer("dns.ttl_seconds", &settings.ttl, in: 0...3_600)
        reader.integer("dns.udp_bytes_max", &settings.datagramBytesMax, in: 512...16_384)
        settings.resolvesHosts = reader.boolean("dns.resolve_hosts", default: true)
        settings.truncatesConsul = reader.boolean("dns.consul_truncate", default: false)
        settings.servesConsul = reader.isOn("consul.enabled")
        let (domain, name) = (settings.domain, DNSHost.wire(name: settings.domain))
        if name?.count ?? .max > Self.domainBytesMax || !InstanceFacts.isHost(domain)
            || IPAddress(domain) != nil
            || name?.lowercased == DNSHost.wire(name: "consul")
        {
            reader.reject(
                "dns.domain", found: "\"\(domain)\"",
                allowed:
                    "a name like \"discovery.internal\" of at most 198 characters, "
                    + "other than \"consul\""
            )
        }
    }

    package func codec(in context: ProtocolContext) -> any MessageCodec {
        DNSCodec(settings, node: context.node, seed: .random(in: 0...UInt64.max))
    }
}
