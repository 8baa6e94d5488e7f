internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// Finds what the name of a query means, and turns views into records.
final class DNSCodec: MessageCodec {
    struct Domain {
        let labels: [[UInt8]]
        /// As on the wire.
        let name: [UInt8]
        let isConsul: Bool
    }

    /// A name in one of the node's domains.
    typealias Place = (name: DNSName, domain: Domain)

    let settings: DNSSettings
    let env: [UInt8]
    let cache: DNSCache
    var random: SplitMix64
    private let domains: [Domain]

    init(_ settings: DNSSettings, node: NodeSettings, seed: UInt64) {
        self.settings = settings
        (env, random) = (Array(node.env.utf8), SplitMix64(seed: seed))
        cache = DNSCache(ownZone: Array(node.zone.utf8))
        let names = [(settings.domain, false)] + (settings.servesConsul ? [("consul", true)] : [])
        domains = names.map { name, isConsul in
            Domain(
                labels: name.split(separator: ".").map(\.utf8.lowercased),
                name: DNSHost.wire(name: name) ?? [0], isConsul: isConsul)
        }
    }

    func decode(_ message: Span<UInt8>, isStream: Bool, from scope: SourceAddress.Scope)
        -> (any MessageExchange)?
    {
        guard let question = DNSQuestion(message) else { return nil }
        let transport: DNSWriter.Transport =
            isStream ? .stream : scope == .internet ? .datagram : .privateDatagram
        return DNSQueryHandler(question, over: transport, codec: self)
    }

    /// Nil for a name outside the domains. `labels`: in lower case.
    func place(of labels: [[UInt8]]) -> Place? {
        for domain in domains where labels.suffix(domain.labels.count) == domain.labels[...] {
            let rest = labels.dropLast(domain.labels.count)
            let name =
                domain.isConsul ? DNSName(consul: rest, env: env) : DNSName(native: rest, env: env)
            return (name, domain)
        }
        return nil
    }

    func turnEnded(at now: UInt64, memory: MemoryBudget) {
        cache.turnEnded(at: now, memory: memory)
    }
}
