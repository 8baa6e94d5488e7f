internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryShared

/// Turns queries into lookups of apps, and their views into records.
final class DNSCodec: MessageCodec {
    fileprivate struct Domain {
        let labels: [[UInt8]]
        /// As on the wire.
        let name: [UInt8]
        let isConsul: Bool
    }

    fileprivate let settings: DNSSettings
    private let domains: [Domain]
    private let env: [UInt8]
    private let zone: [UInt8]
    fileprivate var random: SplitMix64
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

    func decode(_ message: Span<UInt8>, isStream: Bool) -> (any MessageExchange)? {
        guard let question = DNSQuestion(message) else { return nil }
        var exchange = DNSExchange(codec: self, question: question, isStream: isStream)
        guard question.problem == nil else { return exchange }
        let labels = question.name
        for domain in domains where labels.suffix(domain.labels.count) == domain.labels[...] {
            let rest = labels.dropLast(domain.labels.count)
            let name =
                domain.isConsul ? DNSName(consul: rest, env: env) : DNSName(native: rest, env: env)
            exchange.place = (name, domain, question.labels[rest.count].lowerBound - 1)
            break
        }
        return exchange
    }

    func turnEnded() { turnBytes = 0 }

    /// Nil if this turn has no time left to make them.
    fileprivate func targets(in view: AppView, _ key: DNSTargets.Key) -> DNSTargets? {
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

private struct DNSExchange: MessageExchange {
    let codec: DNSCodec
    let question: DNSQuestion
    let isStream: Bool
    /// Nil for a name outside the domains. `start`: where the domain stands in the question.
    var place: (name: DNSName, domain: DNSCodec.Domain, start: Int)?

    var apps: [AppKey] {
        if case .apps(let readings)? = place?.name { readings.map(\.key) } else { [] }
    }

    func encode(_ outcome: Outcome, into bytes: inout [UInt8]) -> ResponseCode {
        var writer = DNSWriter(
            exchange(&bytes, with: []), for: question, isStream: isStream, codec.settings)
        let code = question.problem ?? answer(outcome, &writer)
        bytes = writer.finish(code)
        return switch code {
        case .noError: .outcome(0)
        case .formatError, .badVersion: .outcome(-400)
        case .refused: .outcome(-403)
        case .noSuchName: .outcome(-404)
        case .notImplemented: .outcome(-501)
        case .serverFailure: .outcome(-503)
        }
    }

    /// A name that exists without records of the type asked for is no error: resolvers would give
    /// up on its other types too.
    private func answer(_ outcome: Outcome, _ writer: inout DNSWriter) -> DNSCode {
        guard let (name, domain, start) = place else { return .refused }
        guard case .apps(let views, _) = outcome else { return .serverFailure }
        var exists = true
        switch name {
        case .apex where question.type == DNSType.soa: writer.addSOA(to: .answer, owner: start)
        case .apex, .branch: break
        case .unknown: exists = false
        case .address(let address):
            let type = address.width == 32 ? DNSType.a : DNSType.aaaa
            if [type, DNSType.any].contains(question.type) {
                writer.add(address.bytes, type: type, to: .answer)
            }
        case .apps(let readings):
            guard let view = views.first else {
                exists = false
                break
            }
            // The readings differ in their length, whatever the case of the app that was found.
            let reading =
                readings.first { $0.key.packed.count == view.app.packed.count } ?? readings[0]
            let key = DNSTargets.Key(selection: reading.selection, domain: domain.name)
            guard let targets = codec.targets(in: view, key) else { return .serverFailure }
            exists = !targets.isEmpty || !domain.isConsul
            add(targets, &writer)
        }
        if writer.bytes.count == question.bytes.count {
            writer.addSOA(to: .authority, owner: start)
        }
        return exists ? .noError : .noSuchName
    }

    private func add(_ targets: DNSTargets, _ writer: inout DNSWriter) {
        let hasAddresses = !targets.ipv4.items.isEmpty || !targets.ipv6.items.isEmpty
        switch question.type {
        case DNSType.srv: add(targets.services, DNSType.srv, &writer)
        // A name has either addresses or one CNAME.
        case DNSType.a where !hasAddresses, DNSType.aaaa where !hasAddresses,
            DNSType.cname where !hasAddresses, DNSType.any where !hasAddresses:
            add(targets.names, DNSType.cname, countMax: 1, &writer)
        case DNSType.a: add(targets.ipv4, DNSType.a, &writer)
        case DNSType.aaaa: add(targets.ipv6, DNSType.aaaa, &writer)
        // RFC 8482 allows any one record.
        case DNSType.any where targets.ipv4.items.isEmpty:
            add(targets.ipv6, DNSType.aaaa, countMax: 1, &writer)
        case DNSType.any: add(targets.ipv4, DNSType.a, countMax: 1, &writer)
        default: break
        }
    }

    private func add(
        _ records: DNSTargets.Records, _ type: UInt16, countMax: Int = .max,
        _ writer: inout DNSWriter
    ) {
        let (items, first) = (records.items, records.first(by: codec.random.next()))
        var glue: [(address: [UInt8], owner: Int)] = []
        for offset in 0..<min(items.count, countMax) {
            let item = items[(first + offset) % items.count]
            // The target's name follows the record's own 12 bytes, and priority, weight and port.
            let owner = writer.bytes.count + 18
            guard writer.add(item.data, type: type, to: .answer) else { return }
            if !item.address.isEmpty, owner <= DNSWriter.pointerMax,
                !glue.contains(where: { $0.address == item.address })
            {
                glue.append((item.address, owner))
            }
        }
        for (address, owner) in glue {
            writer.add(
                address, type: address.count == 4 ? DNSType.a : DNSType.aaaa, to: .additional,
                owner: owner)
        }
    }
}
