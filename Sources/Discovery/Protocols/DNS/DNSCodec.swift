internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryShared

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
    var random: SplitMix64
    private let domains: [Domain]
    private let zone: [UInt8]
    /// The bytes of instances from which this turn has made records.
    private var turnBytes = 0

    /// Clients choose the names, and making records holds up the loop: some 20 ms for this much.
    static let turnBytesMax = 4 << 20

    init(_ settings: DNSSettings, node: NodeSettings, seed: UInt64) {
        self.settings = settings
        (env, zone, random) = (Array(node.env.utf8), Array(node.zone.utf8), SplitMix64(seed: seed))
        let names = [(settings.domain, false)] + (settings.servesConsul ? [("consul", true)] : [])
        domains = names.map { name, isConsul in
            Domain(
                labels: name.split(separator: ".").map(\.utf8.lowercased),
                name: DNSTargets.wire(name: name) ?? [0], isConsul: isConsul)
        }
    }

    func decode(_ message: Span<UInt8>, isStream: Bool, from scope: SourceAddress.Scope)
        -> (any MessageExchange)?
    {
        guard let question = DNSQuestion(message) else { return nil }
        let transport: DNSWriter.Transport =
            isStream ? .stream : scope == .internet ? .datagram : .privateDatagram
        return DNSExchange(question, over: transport, codec: self)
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

    func turnEnded() { turnBytes = 0 }

    /// Nil if this turn has no time left to make them.
    func targets(in view: AppView, _ key: DNSTargets.Key) -> DNSTargets? {
        let cache = BodyCache.of(view.attachment)
        if let known: DNSTargets = cache?.table(key) { return known }
        // Large apps take their turns, but never keep a small one from its answer.
        guard turnBytes < Self.turnBytesMax || view.byteCount <= ResponseBody.smallBytesMax else {
            return nil
        }
        turnBytes += view.byteCount
        let known: DNSInstances? = cache?.table(.init())
        let parsed = known ?? DNSInstances(view)
        if known == nil { cache?.insert(parsed, for: .init()) }
        let targets = DNSTargets(view, parsed, key, ownZone: zone)
        cache?.insert(targets, for: key)
        return targets
    }
}
