internal import DiscoveryCore
internal import DiscoveryPlatform

/// The size and the pace of a load test.
struct LoadPlan {
    let instances: Int
    let consumers: Int
    let changesPerSecond: Int
    let renewal: TimeSpan
    let duration: TimeSpan
    /// Whether requests are sent as fast as the nodes respond, instead of when they are due.
    let saturates: Bool

    /// The most requests under way, besides held polls. Providers share these connections, which
    /// suffice until a heartbeat takes 300 ms. A request that has to wait stays due.
    var window: Int {
        saturates ? 64 : 64 + min(1_000, Int(instances * 300 * TimeSpan.millisecond / renewal))
    }

    /// Three heartbeats long, whatever the nodes' own setting. In saturation it must also outlast
    /// the reads, during which no heartbeats are sent.
    var lease: TimeSpan {
        saturates ? 3 * duration + 2 * TimeSpan.minute : max(3 * renewal, 5 * TimeSpan.second)
    }

    var summary: String {
        func text(_ time: TimeSpan) -> String {
            DurationText.text(milliseconds: Int(time / TimeSpan.millisecond))
        }
        let fleet = "\(many(instances, "instance")) and \(many(consumers, "consumer"))"
        if saturates { return "\(fleet), each kind of request at full speed for \(text(duration))" }
        return "\(fleet), a heartbeat every \(text(renewal)), "
            + "\(many(changesPerSecond, "replacement")) a second, for \(text(duration))"
    }

    /// A shortage in the middle of a run would look like a fault of the nodes.
    func checkMachine(nodeCount: Int) throws(CommandFailure) {
        let ports = consumers / nodeCount + 1 + window
        // The reserve is that of a temporary node, which inherits the limit.
        let (files, filesMax) = (ports * nodeCount + 512, Machine.raiseOpenFilesLimit())
        if files > filesMax {
            throw .broken(
                "this run needs \(files) open files, but the limit is \(filesMax); "
                    + "raise ulimit -Hn, or lower --consumers")
        }
        let range = Machine.text(of: "/proc/sys/net/ipv4/ip_local_port_range")
            .split(whereSeparator: \.isWhitespace).compactMap { Int($0) }
        if range.count == 2, case let portsMax = range[1] - range[0] + 1, ports > portsMax {
            throw .broken(
                "this run needs \(ports) local ports for each node, but there are \(portsMax); "
                    + "widen net.ipv4.ip_local_port_range, or lower --consumers")
        }
    }
}
