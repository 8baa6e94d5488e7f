/// The apps of one env with the ages of their heartbeats, for an operator. Shares the instances and
/// the times with the node, so making the view takes no look at an instance.
package final class EnvView: Sendable {
    package let env: [UInt8]
    /// A later view of the node has a greater number.
    package let number: Int
    /// The apps that have instances, without the nodes' own app, in no particular order.
    package let apps: [InspectedApp]
    private let age: @Sendable (Slot) -> TimeSpan

    init(
        _ apps: [InspectedApp], env: [UInt8], number: Int,
        age: @escaping @Sendable (Slot) -> TimeSpan
    ) {
        (self.apps, self.env) = (apps, env)
        (self.number, self.age) = (number, age)
    }

    package func filter(_ isIncluded: (AppKey) -> Bool) -> EnvView {
        EnvView(apps.filter { isIncluded($0.key) }, env: env, number: number, age: age)
    }

    package var statesByZone: [[UInt8]: StateCounts] {
        var counts: [[UInt8]: StateCounts] = [:]
        for zone in apps.lazy.flatMap(\.zones) where zone.count > 0 {
            counts[zone.name, default: StateCounts()].add(zone.states)
        }
        return counts
    }

    /// Leaves out failing and unreachable instances. `usual`: the limit under the node's lease.
    ///
    /// Ages change without a write, so no count of them can be kept. This function and the next
    /// read the times, and an instance only if they have to.
    package func overdueCount(of app: InspectedApp, after usual: TimeSpan) -> Int {
        var count = 0
        for zone in app.zones {
            for block in zone.blocks {
                for index in block.indices {
                    let age = age(block[index].slot)
                    guard age >= usual || zone.ownLeaseCount > 0 else { continue }
                    if block[index].instance.isOverdue(at: age, usual: usual) { count += 1 }
                }
            }
        }
        return count
    }

    /// For each zone, a histogram of the times since the last heartbeat. The last column is for
    /// ended leases, and the other columns share the instance's lease. `usual`: the node's lease.
    package func heartbeatAges(columns: Int, lease usual: TimeSpan) -> [[UInt8]: [Int]] {
        let empty = Array(repeating: 0, count: columns)
        var histograms: [[UInt8]: [Int]] = [:]
        for zone in apps.lazy.flatMap(\.zones) {
            count(zone, usual, in: &histograms[zone.name, default: empty])
        }
        return histograms.filter { $0.value.contains { $0 > 0 } }
    }

    private func count(_ zone: ZoneGroup, _ usual: TimeSpan, in columns: inout [Int]) {
        let last = columns.count - 1
        for block in zone.blocks {
            for index in block.indices {
                var lease = usual
                if zone.ownLeaseCount > 0, case let declared = block[index].instance.declared {
                    if declared.lifetime == .permanent { continue }
                    lease = declared.leaseLength ?? usual
                }
                let width = max(.nanosecond, lease / last)
                columns[min(Int(age(block[index].slot) / width), last)] += 1
            }
        }
    }
}
