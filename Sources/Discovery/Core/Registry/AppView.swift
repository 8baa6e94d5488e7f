/// Data that the owner of a node keeps with a view, such as the bytes that the view was encoded to.
/// An attachment lives as long as its view.
package protocol ViewAttachment: AnyObject, Sendable {}

/// Makes the attachment of a new view that has so many rows.
package typealias AttachmentMaker = @Sendable (_ rowCount: Int) -> any ViewAttachment

/// One application as one kind of reader sees it: some zones, some statuses, at one moment.
package final class AppView: Sendable {
    package let app: AppKey
    /// The `latest_timestamp` that goes with exactly these instances.
    package let latest: Int64
    /// Sorted by name. A zone may be empty.
    package let zones: [Zone]
    /// The env to show instead of the application's own. Only for `infra.discovery`, which is
    /// answered in every env. An empty env, which clients cannot name, also leaves out the
    /// addresses of the nodes.
    package let env: [UInt8]?
    /// The schedule that is shown beside the instances.
    package let schedule: ZoneSchedule?
    /// The zone asked for; nil: all.
    let filter: [UInt8]?
    let statuses: UInt8
    /// When the view was made, monotonic nanoseconds.
    let made: Int64
    package let instanceCount: Int
    /// Roughly the memory of the instances in these zones, whatever their status.
    package let byteCount: Int
    package let attachment: (any ViewAttachment)?

    package struct Zone: Sendable {
        package let name: [UInt8]
        /// Sorted by hostname.
        package let rows: [RegistryView.Row]
    }

    init(
        app: AppKey, latest: Int64, zones: [Zone], env: [UInt8]?, schedule: ZoneSchedule?,
        filter: [UInt8]?, statuses: UInt8, made: Int64, byteCount: Int = 0,
        attachment: (any ViewAttachment)? = nil
    ) {
        self.app = app
        self.latest = latest
        self.zones = zones
        self.env = env
        self.schedule = schedule
        self.filter = filter
        self.statuses = statuses
        self.made = made
        self.byteCount = byteCount
        self.attachment = attachment
        instanceCount = zones.reduce(0) { $0 + $1.rows.count }
    }
}
