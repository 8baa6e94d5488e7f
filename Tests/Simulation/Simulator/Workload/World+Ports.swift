import DiscoveryCore

/// What a node can see of a provider's process. Only in worlds with `kills`.
struct ProviderProcess {
    struct Connection {
        let id: UInt32
        let host: Int
        let incarnation: Int
    }

    /// When the process started, and the time in which it listens.
    var started = TimeSpan.max
    var listening = TimeSpan.zero..<TimeSpan.zero
    /// When the port of the living process was last closed.
    var closed = TimeSpan.min..<TimeSpan.min
    var dropsPackets = false
    var hasEverEnded = false
    var connection: Connection?
}

extension Provider {
    enum Firewall {
        case absent
        /// Answers every probe with a reset.
        case rejects
        /// Drops the probes of the second half of the faults, and all later ones.
        case beginsToDrop
    }

    var firewall: Firewall { index % 7 == 5 ? .rejects : index % 7 == 6 ? .beginsToDrop : .absent }
    /// Whether the client closes its connection behind each response.
    var hangsUp: Bool { index % 4 == 3 }
}

/// Connections, hang-ups and probes.
extension World {
    var hasPorts: Bool { options.faults.contains(.kills) }

    /// Some processes register before they listen.
    func startProcess(of index: Int) {
        guard hasPorts else { return }
        let isSlow = portRandom.chance(300)
        let delay = isSlow ? portRandom.time(.zero...40 * TimeSpan.second) : .zero
        providers[index].process.started = now
        providers[index].process.dropsPackets = false
        providers[index].process.listening = now + delay..<TimeSpan.max
    }

    /// The listener may outlive the connection.
    func endProcess(of index: Int) {
        guard hasPorts else { return }
        see(.killed(provider: index))
        let end = now + portRandom.time(.zero...200 * TimeSpan.millisecond)
        let start = min(providers[index].process.listening.lowerBound, end)
        providers[index].process.listening = start..<end
        providers[index].process.hasEverEnded = true
        hangUp(index)
    }

    func hangUp(_ index: Int) {
        guard let connection = providers[index].process.connection.take(),
            !network.isCut(machine: index, from: hosts[connection.host])
        else { return }
        queue.push(
            .input(
                host: connection.host, incarnation: connection.incarnation,
                .channelClosed(connection.id, byClient: true)),
            at: now + TimeSpan.millisecond)
    }

    /// Names the provider's connection in the request that was put into the batch last.
    func connect(_ sender: Message.Sender, to host: Host, _ batch: inout Batch) {
        guard hasPorts, case .provider(let index, _) = sender,
            case .requested(let id, var operation)? = batch.inputs.popLast()
        else { return }
        let old = providers[index].process.connection
        if old?.host != host.index || old?.incarnation != host.incarnation { hangUp(index) }
        let channel = providers[index].process.connection?.id ?? UInt32(id.rawValue)
        providers[index].process.connection = .init(
            id: channel, host: host.index, incarnation: host.incarnation)
        operation.attach(Channel(id: channel, source: (1, UInt64(index))))
        batch.inputs.append(.requested(id, operation))
        if providers[index].hangsUp || providers[index].state != .alive { hangUp(index) }
    }

    func port(of provider: Provider, from host: Host) -> Probe.Result {
        let isDropping = now > options.seconds * TimeSpan.second / 2
        return switch provider.firewall {
        case _ where network.isCut(machine: provider.index, from: host): .unknown
        case _ where provider.process.dropsPackets: .unknown
        case .rejects: .refused(port: 80)
        case .beginsToDrop where isDropping: .unknown
        case _ where provider.process.closed.contains(now): .refused(port: 80)
        default: provider.process.listening.contains(now) ? .open : .refused(port: 80)
        }
    }

    func carryOut(_ probe: Probe, from host: Host) {
        let digits = probe.addresses[0].split { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: ":") }
        let numbers = digits.compactMap { Int(String(decoding: $0, as: UTF8.self)) }
        guard numbers.count == 4 else {
            return fail("world", "\(host.name) probes what is no provider")
        }
        let index = Names.provider(machine: numbers[2], port: numbers[3])
        let result = port(ofNeighbour: index) ?? port(of: providers[index], from: host)
        trace.add(now, host.name, "probes", "p\(index): \(result)")
        if index < providers.count { see(.probed(host, provider: index, result)) }
        if index == Neighbour.original { see(.probedTwin(host, result)) }
        queue.push(
            .input(
                host: host.index, incarnation: host.incarnation,
                .probed(probe.id, probe.addresses.map { _ in result })),
            at: now + (result == .unknown ? 300 : 1) * TimeSpan.millisecond)
    }

    func feed(_ input: Input, to host: Host, _ incarnation: Int) {
        guard host.incarnation == incarnation, host.own != nil else { return }
        if host.isPaused {
            return host.inbox.append(.input(host: host.index, incarnation: incarnation, input))
        }
        var batch = Batch()
        batch.inputs.append(input)
        step(host, batch)
    }
}
