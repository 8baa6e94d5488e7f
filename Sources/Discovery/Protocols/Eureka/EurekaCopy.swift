internal import DiscoveryCore
package import DiscoveryProtocolKit
package import DiscoveryWire

/// Translates what Eureka lists, for a mirror. Eureka's writes never find a copy, so a heartbeat
/// for its ID gets 404, and the provider registers.
package enum EurekaCopy {
    /// kratos does not register an ID that is listed, and its consumers read only the metadata.
    private static let kratosAgent = "go-eureka-client"

    /// `instance`: an item of `apps` or `apps/delta`. Its status includes the override.
    package static func record(of instance: JSONTree) throws(Rejection) -> ForeignRecord {
        // No source may declare checks, or set what a node has to set.
        let entries = instance["metadata"].members
        let reserved = entries.map(\.name).filter { $0.hasPrefix("discovery.") }
        let metadata = JSONTree.object(entries.filter { !reserved.contains($0.name) })
        let others = instance.members.filter { $0.name != "metadata" }
        let body = JSONTree.record([
            "instance": .object(others + [.init(name: "metadata", value: metadata)])
        ])
        let app = instance["app"].text.lowercased()
        let listed = try EurekaRegistration(EurekaField(body: body)["instance"], app: app)
        let parts = try listed.parts(caller: nil)
        let id = String(decoding: listed.id, as: UTF8.self)
        var record = ForeignRecord(
            app: app,
            hostname: metadata["agent"].text == kratosAgent ? id + MirroredCopy.idSuffix : id,
            status: listed.status.native, version: parts.version, addresses: parts.addrs,
            metadata: parts.metadata)
        record.zone = listed.zone
        record.warning = reserved.min().map {
            "the metadata key \(Message.quote($0)) is reserved, and is left out"
        }
        return record
    }
}
