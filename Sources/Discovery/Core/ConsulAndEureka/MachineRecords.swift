/// What holds for all services of a machine: its description, its checks and its maintenance.
///
/// Each of these is a *machine record*: an instance of the app `discovery.machines`, with the
/// machine as the host of its `ExternalIDs`. So it is checked, replicated, stored and deregistered
/// like any instance, and two writes about one machine never overwrite each other. A record applies
/// to the instances of its env and zone that have the machine among their hosts.
package struct MachineRecords: Equatable, Sendable {
    package static let appID = Array("discovery.machines".utf8)
    /// The ID of the check that stands for a maintenance. The record's hostname begins with it.
    package static let maintenanceID = "_node_maintenance"
    /// The metadata key of a record's checks that have a fixed status, as a list in JSON.
    package static let fixedChecksKey = "discovery.consul.fixed"
    /// Each service of the machine shows them all.
    package static let recordsMax = 32

    /// Sorted by hostname, and never empty.
    package let records: [Instance]

    /// The first record that takes no traffic. The machine's services take none either.
    package var obstacle: Instance? { records.first { $0.status != .up } }

    package static func == (one: MachineRecords, other: MachineRecords) -> Bool {
        one.records.elementsEqual(other.records, by: ===)
    }

    /// Whether a packed key of an app or an instance names `appID`, in whatever env.
    package static func isRecord(_ key: Span<UInt8>) -> Bool {
        appID.holdsSame(as: key.extracting(PackedKey.field(1, of: key).range))
    }
}

extension InstanceKey {
    package var isOfMachine: Bool { MachineRecords.isRecord(packed.span) }
}

extension Instance {
    /// Whether this is the record with a machine's description, and no check or maintenance.
    package var describesMachine: Bool {
        key.isOfMachine && key.packed[key.hostname.range].first == UInt8(ascii: "@")
            && ExternalIDs(content)?.ids.count == 1
    }
}
