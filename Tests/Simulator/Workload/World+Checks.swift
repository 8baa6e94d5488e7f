import DiscoveryCore

/// What providers declare in worlds with `checks`.
extension Provider {
    var hasCheck: Bool { index % 3 != 2 }
    var isPermanent: Bool { index % 5 == 4 }
    /// Such a provider never gives its instance the status waiting.
    var neverWaits: Bool { index % 4 != 1 }

    var declared: [InstanceContent.Entry] {
        var pairs: [(String, String)] = []
        if hasCheck {
            let check = index % 3 == 0 ? "/health interval=3s" : "tcp interval=2s successes=2"
            pairs.append((Declarations.checkKey, check))
        }
        if index % 6 == 3 { pairs.append((Declarations.checkKey + ".2", "ttl=45s")) }
        if isPermanent || index % 5 == 2 {
            pairs.append((Declarations.leaseKey, isPermanent ? Declarations.permanent : "100s"))
        }
        return pairs.map { .init(key: Array($0.utf8), value: Array($1.utf8)) }
    }
}

/// Services that fail and recover.
extension World {
    var hasChecks: Bool { options.faults.contains(.checks) }

    /// Drawn anew every 12 s, until the faults end.
    func isSick(_ provider: Int) -> Bool {
        let period = (phase == .faults ? now : healedAt) / (12 * Duration.second)
        var random = SplitMix64(
            seed: options.seed, stream: UInt64(10_000 + provider * 1_000) + UInt64(period))
        return random.chance(300)
    }

    func carryOut(_ run: CheckRun, from host: Host) {
        guard let index = Int(run.check.host.split(separator: ".")[3]) else {
            return fail("world", "\(host.name) checks what is no provider")
        }
        let isUp = providers[index].state == .alive
        let result: CheckRun.Result =
            if phase == .faults, providers[index].firewall == .beginsToDrop {
                .silent("does not answer")
            } else if run.check.kind == .http, isUp {
                .status(isSick(index) ? 503 : 200)
            } else {
                isUp && !isSick(index) ? .connected : .failed("refuses connections")
            }
        see(.checked(host, provider: index))
        let delay = if case .silent = result { run.check.timeout } else { Duration.millisecond }
        queue.push(
            .input(host: host.index, incarnation: host.incarnation, .checked(run.id, result)),
            at: now + delay)
    }
}
