import DiscoveryCore

/// A way in which a node is partly broken.
enum Defect: Equatable {
    enum Direction { case outgoing, incoming }

    /// The process is paused most of the time.
    case stutter
    /// So many of 1,000 messages to or from peers are lost.
    case loss(Int, Direction)
    /// Only calls without records or heartbeats pass, as on a path that drops large packets.
    case pingsOnly(Direction)
    case hungDisk

    /// `request`: nil for a response.
    func drops(_ request: NodeRequest?, _ direction: Direction, _ random: inout SplitMix64) -> Bool
    {
        switch (self, request) {
        case (.loss(let permille, direction), _): random.chance(permille)
        case (.pingsOnly(direction), .exchange(.changes(let changes))):
            changes != Changes(isSameZone: changes.isSameZone)
        case (.pingsOnly(direction), .exchange(.entries)),
            (.pingsOnly(direction), .exchange(.inquiries)):
            true
        default: false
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
            .stutter, .stutter, .stutter, .loss(random.number(100...700), direction),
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
