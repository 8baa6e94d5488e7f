/// The instances of one app, with the counts that their zones keep.
package struct InspectedApp: Sendable {
    package let key: AppKey
    let zones: [ZoneGroup]

    package func count(of state: InstanceState) -> Int {
        zones.indices.reduce(0) { $0 + zones[$1].states[state] }
    }

    package var warningCount: Int { zones.reduce(0) { $0 + Int($1.warningCount) } }

    package var zoneCounts: [(name: [UInt8], count: Int)] {
        zones.filter { $0.count > 0 }.map { ($0.name, $0.count) }
    }

    /// Goes through the instances, so it is only for an app that is shown.
    package var versionCounts: [(name: [UInt8], count: Int)] {
        var counts: [ArraySlice<UInt8>: Int] = [:]
        for member in zones.lazy.flatMap(\.members) {
            counts[member.instance.content.programVersion, default: 0] += 1
        }
        return counts.map { (Array($0), $1) }
    }

    /// Sorted by zone and hostname.
    package var instances: [Instance] { zones.flatMap { $0.members.map(\.instance) } }

    package func contains(where fits: (Instance) -> Bool) -> Bool {
        zones.contains { $0.blocks.contains { $0.contains { fits($0.instance) } } }
    }

    /// The first `countMax` instances that fit, by zone and hostname.
    package func first(_ countMax: Int, where fits: (Instance) -> Bool) -> [Instance] {
        var found: [Instance] = []
        for block in zones.lazy.flatMap(\.blocks) {
            for member in block where fits(member.instance) {
                found.append(member.instance)
                if found.count == countMax { return found }
            }
        }
        return found
    }
}

/// An instance that is failing or unreachable has neither of these lesser faults.
extension Instance {
    package var hasWarning: Bool { health == .warning && state > .unreachable }

    /// `age`: of the last heartbeat. `usual`: the limit under the node's lease.
    package func isOverdue(at age: TimeSpan, usual: TimeSpan) -> Bool {
        age >= declared.overdueAfter(usual: usual) && state > .unreachable
    }
}
