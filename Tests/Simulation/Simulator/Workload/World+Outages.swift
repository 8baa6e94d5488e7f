import DiscoveryCore

/// Machines that lose their power: their providers end, and nothing answers at their addresses.
extension FaultPlan {
    private enum Outage: CaseIterable { case rack, zone, scaleDown }

    /// Most outages begin early and last to the end of the faults, so that leases end in them.
    func drawOutage(_ options: Options, _ hosts: [Host], _ random: inout SplitMix64)
        -> [(TimeSpan, Fault)]
    {
        let end = options.seconds * TimeSpan.second
        let from = random.time(min(end, 20 * TimeSpan.second)...max(20 * TimeSpan.second, end / 3))
        let until = random.chance(700) ? .max : random.time(from...max(from, end))
        let zone = random.number(0...options.nodes.count - 1)
        let outage = Outage.allCases[random.number(0...Outage.allCases.count - 1)]
        var loss = PowerLoss(seed: random.next())
        var faults: [(TimeSpan, Fault)] = []
        switch outage {
        case .rack: (loss.zone, loss.permille) = (zone, 500)
        case .scaleDown: (loss.app, loss.permille) = (random.number(0...options.apps - 1), 700)
        case .zone:
            loss.zone = zone
            // Without another zone, no node would be left to judge.
            for host in hosts where host.zone == zone && options.nodes.count > 1 {
                faults += [(from, .crash(host.index)), (until, .start(host.index))]
            }
        }
        return faults + [(from, .power(loss, isOff: true)), (until, .power(loss, isOff: false))]
    }
}

/// Which machines an outage hits.
struct PowerLoss {
    let seed: UInt64
    var zone: Int?
    var app: Int?
    var machine: Int?
    var permille = 1_000

    func hits(_ provider: Provider) -> Bool {
        var random = SplitMix64(seed: seed, stream: UInt64(provider.index))
        return zone ?? provider.zone == provider.zone && app ?? provider.app == provider.app
            && machine ?? provider.machine == provider.machine && random.chance(permille)
    }
}

extension World {
    /// A provider whose machine has power again registers at its next change.
    func switchPower(_ loss: PowerLoss, isOff: Bool) {
        for provider in providers where loss.hits(provider) && provider.isOff != isOff {
            trace.add(now, "p\(provider.index)", "power", isOff ? "off" : "on")
            for host in hosts {
                network.cut(machine: provider.index, from: host.index, isCut: isOff)
            }
            providers[provider.index].offSince = isOff ? now : nil
            providers[provider.index].hasBeenOff = true
            if isOff, provider.state == .alive { act(provider.index, .die) }
        }
    }
}
