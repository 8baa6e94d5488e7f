/// Data that the owner of a node keeps with a view, such as the bytes that the view was encoded to.
/// An attachment lives as long as its view.
package protocol ViewAttachment: AnyObject, Sendable {}

/// Makes the attachment of a new view that has so many rows.
package typealias AttachmentMaker = @Sendable (_ rowCount: Int) -> any ViewAttachment

/// One application as one kind of reader sees it: some zones, some statuses, at one moment.
package final class AppView: Sendable {
    package let app: AppKey
    /// The first bytes of the appid as a number, by which most views can be sorted.
    package let namePrefix: UInt128
    /// The `latest_timestamp` that goes with exactly these instances.
    package let latest: Int64
    /// Sorted by name. A zone may be empty.
    package let zones: [Zone]
    /// The env to show instead of the application's own. Only for `infra.discovery`, which is
    /// answered in every env.
    package let env: [UInt8]?
    /// The schedule that is shown beside the instances.
    package let schedule: ZoneSchedule?
    /// The zone asked for; nil: all.
    let filter: [UInt8]?
    package let statuses: UInt8
    /// When the view was made.
    package let made: Instant
    package let instanceCount: Int
    /// Whether an instance in `zones` has a `ShapedWeight`.
    package let isShaped: Bool
    /// Roughly the memory of the instances in these zones, whatever their status.
    package let byteCount: Int
    /// Nil if no delta can start from this view.
    package let cursor: Cursor?
    /// If it is there, it stands for `zones`. Only for a wait with `AskedApp.cursor`.
    package let delta: Delta?
    package let attachment: (any ViewAttachment)?

    /// The memory for each instance, once the registry has changed and shares no block any more.
    package static let rowBytes = MemoryLayout<(ZoneGroup.Member, renewed: WallTime)>.stride

    /// Neighbouring instances of a zone, whatever their status; never none. The views of an app
    /// share a block until one of its instances changes.
    package struct Block: Sendable {
        fileprivate let members: [ZoneGroup.Member]

        package var count: Int { members.count }

        package subscript(index: Int) -> Instance { members[index].instance }

        /// Whether both are the same memory, which takes no look at the instances.
        package func isIdentical(to other: Block) -> Bool {
            members.span.isIdentical(to: other.members.span)
        }
    }

    package struct Zone: Sendable {
        let group: ZoneGroup
        private let statuses: UInt8
        /// When each member of the group was last renewed, in the order of the members.
        private var renewals: [WallTime] = []

        init(_ group: ZoneGroup, statuses: UInt8, renewed: (_ slot: Slot) -> WallTime) {
            self.group = group
            self.statuses = statuses
            renewals.reserveCapacity(group.count)
            for block in group.blocks { renewals += block.indices.map { renewed(block[$0].slot) } }
        }

        package var name: [UInt8] { group.name }
        /// The number of `rows`.
        package var count: Int { group.count(of: statuses) }

        /// Together they have all instances of the zone, sorted by hostname.
        package var blocks: [Block] { group.blocks.map { Block(members: $0) } }

        /// All instances of the zone, whatever their status, sorted by hostname.
        package var instances: [Instance] { group.blocks.flatMap { $0.map(\.instance) } }

        /// Sorted by hostname. Each use goes through the whole zone, so the node leaves that to
        /// whoever writes the answer.
        package var rows: [RegistryView.Row] {
            var (rows, position) = ([RegistryView.Row](), 0)
            rows.reserveCapacity(count)
            for block in group.blocks {
                for index in block.indices where block[index].instance.status.mask & statuses != 0 {
                    let renewed = renewals[position + index]
                    rows.append(RegistryView.Row(instance: block[index].instance, renewed: renewed))
                }
                position += block.count
            }
            return rows
        }
    }

    init(
        app: AppKey, latest: Int64, zones: [Zone], env: [UInt8]?, schedule: ZoneSchedule?,
        filter: [UInt8]?, statuses: UInt8, made: Instant, byteCount: Int = 0, cursor: Cursor? = nil,
        delta: Delta? = nil,
        attachment: (any ViewAttachment)? = nil
    ) {
        self.app = app
        let name = app.packed[app.appid.range].prefix(16)
        namePrefix = name.reduce(0) { $0 << 8 | UInt128($1) } << (128 - 8 * name.count)
        self.latest = latest
        self.zones = zones
        self.env = env
        self.schedule = schedule
        self.filter = filter
        self.statuses = statuses
        self.made = made
        self.byteCount = byteCount
        self.attachment = attachment
        (self.cursor, self.delta) = (cursor, delta)
        isShaped = zones.contains { $0.group.shapedCount > 0 }
        instanceCount = zones.reduce(delta?.changed.count ?? 0) { $0 + $1.count }
    }
}

extension AppView {
    /// Views that are older than this are dropped.
    package static let ageMax = 60 * TimeSpan.second
}
