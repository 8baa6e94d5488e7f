internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit

/// The section `[dns]` of the configuration.
struct DNSSettings: Equatable, Sendable {
    var domain = "discovery"
    var ttl = 5
    /// For callers outside private networks. 1232 bytes pass any IPv6 path without fragments.
    var datagramBytesMax = 1_232
    var resolvesHosts = true
    var servesConsul = false
    var truncatesConsul = false
}

extension DNSSettings {
    /// Leaves room for the name of an IPv6 address below the domain.
    private static let domainBytesMax = 200

    init(reading reader: inout some SettingsReader) {
        domain = reader.name("dns.domain", default: domain)
        reader.integer("dns.ttl_seconds", &ttl, in: 0...3_600)
        reader.integer("dns.udp_bytes_max", &datagramBytesMax, in: 512...16_384)
        resolvesHosts = reader.boolean("dns.resolve_hosts", default: true)
        truncatesConsul = reader.boolean("dns.consul_truncate", default: false)
        servesConsul = reader.isOn("consul.enabled")
        let name = DNSHost.wire(name: domain)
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
}
