import DiscoveryCore

/// What goes on in the env of a test, beside the providers.
enum Neighbour {
    enum Action {
        /// A load test registers many instances, and never renews them. Under tight limits, it
        /// first overfills the table of tombstones.
        case abandon
        /// A machine registers, and later dies without a hang-up.
        case register, die
        /// A clone of that machine renews under the same name, and registers if it is told to.
        case renewAsClone
    }

    static let env = Array("\(AppKey.loadTestPrefix)1".utf8)
    /// The numbers that the machine and its clone have in their addresses.
    static let original = 250
    static let clone = 251
    static let twinKey = key(number: original)

    static let heartbeatInterval = 3 * TimeSpan.second
    /// The lease of both twins in a world with `twinOutage`, short enough to end there.
    static let shortLease: Int64 = 12

    static func content(number: Int, _ options: Options) -> InstanceContent {
        let isShort = number >= original && options.faults.contains(.twinOutage)
        let profile = Profile(lease: isShort ? shortLease : nil)
        return Names.content(provider: number, revision: 0, declared: profile.declared)
    }

    static func key(number: Int) -> InstanceKey {
        let key = InstanceKey(
            env: env, appid: Array("load".utf8), zone: Array(Host.zoneName(0).utf8),
            hostname: Array("h\(number)".utf8))
        guard let key else { preconditionFailure("the names are short") }
        return key
    }

    /// The clone stays with one host, and the machine may have another.
    static func drawTwins(_ options: Options, hostCount: Int, _ random: inout SplitMix64)
        -> [(TimeSpan, Fault)]
    {
        let (home, other) = (random.number(0...hostCount - 1), random.number(0...hostCount - 1))
        let start = random.time(2 * TimeSpan.second...8 * TimeSpan.second)
        let crash = start + random.time(2 * TimeSpan.second...10 * TimeSpan.second)
        let count: Int64 = options.faults.contains(.twinOutage) ? 15 : 10
        let beats = (1...count).map { start + $0 * heartbeatInterval }
        return [
            (start, .neighbour(.register, host: home)), (crash, .neighbour(.die, host: home)),
        ]
            + beats.map { ($0, .neighbour(.renewAsClone, host: other)) }
    }
}

extension World {
    func carryOut(_ action: Neighbour.Action, at host: Host) {
        if action == .die { hasTwinDied = true }
        guard host.own != nil, host.isListening, !host.isPaused, !host.isStopping,
            options.bilibiliNodes.isEmpty, phase == .faults
        else { return }
        trace.add(now, host.name, "neighbour", "\(action)")
        switch action {
        case .abandon:
            // No provider has these addresses.
            for number in 100..<160 where options.faults.contains(.tightLimits) {
                register(Neighbour.key(number: 200 + number), from: number, at: host)
                var batch = Batch()
                let key = batch.store(Neighbour.key(number: 200 + number).packed)
                perform(.cancel(Cancellation(key: key)), from: number, at: host, &batch)
            }
            for number in 100..<100 + min(2 * options.providers, 100) {
                register(Neighbour.key(number: number), from: number, at: host)
            }
        case .register: register(Neighbour.twinKey, from: Neighbour.original, at: host)
        case .die: break
        case .renewAsClone:
            var batch = Batch()
            let renewal = Renewal(key: batch.store(Neighbour.twinKey.packed))
            perform(.renew(renewal), from: Neighbour.clone, at: host, &batch)
            see(.cloneRenewed(host, isFound: operatorCode == 0))
            if operatorCode != 0 { register(Neighbour.twinKey, from: Neighbour.clone, at: host) }
        }
    }

    /// Nil for the machine of a provider.
    func port(ofNeighbour number: Int) -> Probe.Result? {
        if number < Neighbour.original { return nil }
        guard number == Neighbour.original, hasTwinDied else { return .open }
        return options.faults.contains(.twinOutage) ? .unknown : .refused(port: 80)
    }

    private func register(_ key: InstanceKey, from number: Int, at host: Host) {
        var batch = Batch()
        let content = Neighbour.content(number: number, options)
        let registration = Registration(key: key, content: content, status: .up)
        perform(.register(registration), from: number, at: host, &batch)
    }

    private func perform(
        _ operation: Operation, from number: Int, at host: Host, _ batch: inout Batch
    ) {
        var operation = operation
        if number >= Neighbour.original {
            operation.attach(Channel(id: .max - UInt32(number), source: (1, UInt64(number))))
        }
        batch.inputs.append(.requested(World.operatorRequest, operation))
        step(host, batch)
    }
}
