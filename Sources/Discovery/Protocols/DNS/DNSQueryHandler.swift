internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// One query: looks up its app, then the host names of the instances, and writes the response.
final class DNSQueryHandler: MessageExchange {
    private enum State {
        case lookingUp(DNSName)
        /// The name exists, and no instance has to do with it.
        case plain
        case found(DNSTargets)
        case missing
        case failed(DNSCode)
    }

    private let codec: DNSCodec
    private let question: DNSQuestion
    private let transport: DNSWriter.Transport
    private let place: DNSCodec.Place?
    private var state: State
    /// Nil if no instance has a host name.
    private var hosts: DNSHosts?

    private static let typesWithAddresses = [
        DNSType.a, DNSType.aaaa, DNSType.cname, DNSType.srv, DNSType.any,
    ]

    init(_ question: DNSQuestion, over transport: DNSWriter.Transport, codec: DNSCodec) {
        (self.question, self.transport, self.codec) = (question, transport, codec)
        place = question.problem == nil ? codec.place(of: question.name) : nil
        guard let name = place?.name else {
            state = .failed(question.problem ?? .refused)
            return
        }
        state =
            switch name {
            case .apex where question.type == DNSType.ns: .lookingUp(.nodes(in: codec.env))
            case .apex, .branch, .address: .plain
            case .apps(let readings) where !readings.isEmpty: .lookingUp(name)
            case .apps, .unknown: .missing
            }
    }

    // MARK: Looking up

    var need: MessageNeed? {
        if case .lookingUp(let name) = state { .app(name.apps) } else { hosts?.need }
    }

    var weightUse: WeightUse { question.type == DNSType.srv ? .followed : .ignored }

    func take(_ finding: MessageFinding) {
        guard case .lookingUp(let name) = state else {
            hosts?.take(finding, codec)
            return
        }
        switch finding {
        case .noApp(let isSuffix): state = isSuffix ? .plain : .missing
        case .refused, .hosts: state = .failed(.serverFailure)
        case .app(let view):
            let selection = name.selection(view)
            guard let targets = codec.cache.targets(in: view, selection) else {
                state = .failed(.serverFailure)
                return
            }
            state = targets.isEmpty && selection.isConsul ? .missing : .found(targets)
            if targets.has(.name), Self.typesWithAddresses.contains(question.type) {
                hosts = DNSHosts(targets.names, codec)
            }
        }
    }

    // MARK: Writing

    func encode(into bytes: inout [UInt8]) -> ResponseCode {
        // Consul's clients need no TCP: without EDNS, they get a sample of the instances.
        let isSample =
            place?.domain.isConsul == true && question.datagramBytes == nil && transport != .stream
            && !codec.settings.truncatesConsul
        var writer = DNSWriter(
            exchange(&bytes, with: []), for: question, over: transport, isSample: isSample,
            codec.settings)
        let code = answer(&writer)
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
    private func answer(_ writer: inout DNSWriter) -> DNSCode {
        if case .failed(let code) = state { return code }
        guard let (name, domain) = place else { return .refused }
        let start = question.labels[question.labels.count - domain.labels.count].lowerBound - 1
        var code = DNSCode.noError
        switch (name, state) {
        case (.apex, _): addApex(at: start, &writer)
        case (.address(let address), _):
            if [DNSType.of(address: address.bytes), DNSType.any].contains(question.type) {
                writer.add(address.bytes, type: DNSType.of(address: address.bytes), to: .answer)
            }
        case (_, .found(let targets)): add(targets, in: domain, &writer)
        case (_, .missing): code = .noSuchName
        default: break
        }
        if writer.bytes.count == question.bytes.count {
            writer.addSOA(to: .authority, owner: start)
        }
        return code
    }

    private func addApex(at start: Int, _ writer: inout DNSWriter) {
        if question.type == DNSType.soa || question.type == DNSType.any {
            writer.addSOA(to: .answer, owner: start)
        }
        guard question.type == DNSType.ns else { return }
        let server = writer.bytes.count + DNSWriter.recordBytes
        guard writer.add(DNSWriter.server(of: start), type: DNSType.ns, to: .answer),
            case .found(let nodes) = state
        else { return }
        for address in [nodes.ipv4, nodes.ipv6].joined().map(\.host.data) {
            writer.add(address, type: DNSType.of(address: address), to: .additional, owner: server)
        }
    }

    /// The addresses of host names are given as the name's own, because a CNAME stands for only
    /// one instance, excludes SRV records (RFC 1034 3.6.2), and forwarders do not follow it.
    private func add(_ targets: DNSTargets, in domain: DNSCodec.Domain, _ writer: inout DNSWriter) {
        if question.type == DNSType.srv { return addServices(targets.services, domain, &writer) }
        let resolved = hosts?.records ?? (ipv4: DNSRecords(), ipv6: DNSRecords())
        let hasIPv4 = targets.has(.ipv4) || !resolved.ipv4.isEmpty
        let hasIPv6 = targets.has(.ipv6) || !resolved.ipv6.isEmpty
        switch question.type {
        case _ where !hasIPv4 && !hasIPv6:
            // The caller's resolver may know more. `_NAME._tcp` is for SRV, and never an alias.
            guard hosts != nil, question.bytes[question.labels[0].lowerBound] != UInt8(ascii: "_"),
                let name = targets.names.circle(from: codec.random.next()).first
            else { return }
            writer.add(name.host.data, type: DNSType.cname, to: .answer)
        // RFC 8482 allows any one whole set of records for ANY.
        case DNSType.any where hasIPv4, DNSType.a:
            add(targets.ipv4, resolved.ipv4, DNSType.a, &writer)
        case DNSType.aaaa, DNSType.any: add(targets.ipv6, resolved.ipv6, DNSType.aaaa, &writer)
        default: break
        }
    }

    /// The first record is drawn by weight from both sets, and no address is written twice.
    private func add(
        _ own: DNSRecords, _ resolved: DNSRecords, _ type: UInt16,
        _ writer: inout DNSWriter
    ) {
        let draw = codec.random.next()
        if resolved.isEmpty {
            for record in own.circle(from: draw) {
                guard writer.add(record.host.data, type: type, to: .answer) else { return }
            }
            return
        }
        let point = Int64(codec.random.next() % UInt64(own.weight + resolved.weight))
        var written: Set<[UInt8]> = []
        for records in point < own.weight ? [own, resolved] : [resolved, own] {
            for record in records.circle(from: draw)
            where written.insert(record.host.data).inserted {
                guard writer.add(record.host.data, type: type, to: .answer) else { return }
            }
        }
    }

    private func addServices(
        _ records: DNSRecords, _ domain: DNSCodec.Domain, _ writer: inout DNSWriter
    ) {
        var glue: [(address: [UInt8], owner: Int)] = []
        var (glueBytes, targets, data) = (0, Set<Int32>(), [UInt8]())
        for record in records.circle(from: codec.random.next()) {
            data.removeAll(keepingCapacity: true)
            record.appendService(to: &data, in: domain)
            // The target's name follows priority, weight and port.
            let (owner, before) = (writer.bytes.count + DNSWriter.recordBytes + 6, glue.count)
            if owner <= DNSWriter.pointerMax, targets.insert(record.item.host).inserted {
                if let name = record.host.name {
                    glue += hosts?.addresses(of: name).map { ($0, owner) } ?? []
                } else {
                    glue.append((record.host.data, owner))
                }
            }
            for each in glue[before...] { glueBytes += DNSWriter.recordBytes + each.address.count }
            // A sample has the addresses of its targets, but one record in any case.
            let reserved = writer.isSample && before > 0 ? glueBytes : 0
            guard writer.add(data, type: DNSType.srv, to: .answer, leaving: reserved) else {
                glue.removeSubrange(before...)
                break
            }
        }
        for (address, owner) in glue {
            writer.add(address, type: DNSType.of(address: address), to: .additional, owner: owner)
        }
    }
}
