package import DiscoveryCore

/// A record of another registry, as the instance that its provider would register at a node.
package struct ForeignRecord: Sendable {
    package let app: String
    /// Unique within the app.
    package let hostname: String
    /// The zone that the record names, if any.
    package var zone: String?
    package let status: InstanceStatus
    package let version: [UInt8]
    package let addresses: [[UInt8]]
    package let metadata: [InstanceContent.Entry]
    /// What the instance lacks of the record.
    package var warning: String?

    /// Every list in the protocol of Consul or Eureka has this header, so that no mirror takes a
    /// node for its source.
    package static let nodeHeader: HTTPHeader = ("Discovery-Source", "node")

    package init(
        app: String, hostname: String, status: InstanceStatus, version: [UInt8],
        addresses: [[UInt8]], metadata: [InstanceContent.Entry]
    ) {
        (self.app, self.hostname, self.status) = (app, hostname, status)
        (self.version, self.addresses, self.metadata) = (version, addresses, metadata)
    }
}
