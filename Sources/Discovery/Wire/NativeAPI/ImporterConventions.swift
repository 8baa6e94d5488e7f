package import DiscoveryCore

/// What nodes and importers agree on.
package enum ImporterConventions {
    /// The metadata key that names the importer which an instance belongs to.
    package static let sourceKey = Declarations.importerKey
    /// The metadata key by which a mirror's copy names the URL of its source.
    package static let urlKey = "discovery.source_url"

    /// The exclusive or of these tells an importer whether a node has what it has written.
    /// `texts`: appid, zone, hostname, and each address.
    package static func digest(_ texts: [[UInt8]], _ status: InstanceStatus) -> UInt64 {
        texts.reduce(UInt64(status.rawValue)) { ByteHash.join($0, ByteHash.common.wide($1.span)) }
    }
}
