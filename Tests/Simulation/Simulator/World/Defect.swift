import DiscoveryCore

/// A way in which a node is partly broken.
enum Defect: Equatable {
    enum Direction { case outgoing, incoming }

    /// The process is paused most of the time.
    case stutter
    /// So many of 1,000 packets to or from peers are lost.
    case loss(Int, Direction)
    /// Only calls without records or heartbeats pass, as on a path that drops large packets.
    case pingsOnly(Direction)
    case hungDisk

    /// How much later a message arrives; nil if it never does. `request`: nil for a response.
    func delay(of request: NodeRequest?, _ direction: Direction, _ random: inout SplitMix64)
        -> TimeSpan?
    {
        switch (self, request) {
        case (.loss(let permille, direction), _):
            // TCP waits twice as long before each repetition.
            var delay = TimeSpan.zero
            while delay < TimeSpan.minute, random.chance(permille) {
                delay = 2 * delay + 200 * TimeSpan.millisecond
            }
            // A caller that gives up resets its connection.
            return delay < 2 * TimeSpan.second ? delay : nil
        case (.pingsOnly(direction), .exchange(.changes(let changes))):
            return changes == Changes(isSameZone: changes.isSameZone) ? TimeSpan.zero : nil
        case (.pingsOnly(direction), .exchange(.entries)),
            (.pingsOnly(direction), .exchange(.checkRequests)),
            (.pingsOnly(direction), .exchange(.zoneResults)):
            return nil
        default: return .zero
        }
    }
}

extension FaultPlan {
    /// One node breaks early, and stays broken until the faults end.
    static func drawDefect(of host: Int, until end: TimeSpan, _ random: inout SplitMix64)
        -> [(TimeSpan, Fault)]
    {
        let direction: Defect.Direction = random.chance(500) ? .outgoing : .incoming
        let defects: [Defect] = [
            .stutter, .stutter, .stutter, .loss(random.number(100...600), direction),
            .pingsOnly(direction), .hungDisk,
        ]
        let defect = defects[random.number(0...defects.count - 1)]
        var time = random.time(5 * TimeSpan.second...20 * TimeSpan.second)
        var faults: [(TimeSpan, Fault)] = [(time, .damage(host, defect))]
        let pause = random.time(TimeSpan.second...8 * TimeSpan.second)
        let run = random.time(TimeSpan.second / 5...2 * TimeSpan.second)
        while defect == .stutter, time < end {
            faults += [(time, .pause(host, isPaused: true))]
            faults += [(time + pause, .pause(host, isPaused: false))]
            time += pause + run
        }
        return faults
    }
}
