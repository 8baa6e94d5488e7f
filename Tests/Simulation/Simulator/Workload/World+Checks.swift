import DiscoveryCore

/// Services that fail and recover, and the checks that find it out.
extension World {
    /// Beside a broken node a failure has to outlast the 30 s of the guarantee.
    private var sicknessPeriod: TimeSpan {
        (options.faults.contains(.brokenNode) ? 75 : 12) * TimeSpan.second
    }

    var hasChecks: Bool { options.faults.contains(.checks) }

    /// Drawn anew for each period, until the faults end.
    func isSick(_ provider: Int) -> Bool {
        let profile = providers[provider].profile
        // Otherwise the nodes would go on removing what its client registers again.
        guard profile.service == .flaky, phase == .faults || profile.removeAfter == nil else {
            return false
        }
        let period = (phase == .faults ? now : partitionEndedAt) / sicknessPeriod
        var random = SplitMix64(
            seed: options.seed, stream: UInt64(10_000 + provider * 1_000) + UInt64(period))
        return random.chance(300)
    }

    func carryOut(_ run: CheckRun, from host: Host) {
        guard let machine = Int(run.check.host.split(separator: ".")[3]) else {
            return fail("world", "\(host.name) checks what is no provider")
        }
        let index = Names.provider(machine: machine, port: Int(run.check.port))
        var random = SplitMix64(seed: run.id, stream: UInt64(now.nanoseconds))
        if phase == .faults, random.chance(30) {
            let input = Input.checked(run.id, .interrupted)
            trace.add(now, host.name, "checks", "p\(index): interrupted")
            return queue.push(
                .input(host: host.index, incarnation: host.incarnation, input),
                at: now + TimeSpan.millisecond)
        }
        if let port = port(ofNeighbour: index) {
            let input = Input.checked(run.id, CheckRun.Result(port))
            return queue.push(
                .input(host: host.index, incarnation: host.incarnation, input),
                at: now + (port == .unknown ? run.check.timeout : TimeSpan.millisecond))
        }
        let provider = providers[index]
        let (isUp, port) = (provider.state == .alive, port(of: provider, from: host))
        if provider.profile.isByLease { see(.checkedPort(provider: index, port)) }
        let result: CheckRun.Result =
            if provider.profile.isByLease {
                CheckRun.Result(port)
            } else if network.isCut(machine: index, from: host)
                || provider.profile.service == .hanging
            {
                .timedOut("does not answer")
            } else if run.check.kind == .http, isUp {
                .status(isSick(index) ? 503 : 200)
            } else {
                isUp && !isSick(index) ? .connected : .failed("refuses connections")
            }
        trace.add(now, host.name, "checks", "p\(index): \(result)")
        see(.checked(host, provider: index))
        let delay = if case .timedOut = result { run.check.timeout } else { TimeSpan.millisecond }
        queue.push(
            .input(host: host.index, incarnation: host.incarnation, .checked(run.id, result)),
            at: now + delay)
    }
}

extension CheckRun.Result {
    fileprivate init(_ port: Probe.Result) {
        switch port {
        case .open: self = .connected
        case .refused: self = .failed("refuses connections")
        case .unknown: self = .timedOut("does not answer")
        }
    }
}
