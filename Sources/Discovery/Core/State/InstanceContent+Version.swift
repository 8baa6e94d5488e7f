/// The native API has a field for the program's version. Consul and Eureka have only the metadata
/// `version`. Both mean the same, unless a client gives them different values.
extension InstanceContent {
    static let versionKey = "version"

    /// The version by which splits and operators know the instance.
    package var effectiveVersion: ArraySlice<UInt8> {
        let field = programVersion
        return (field.isEmpty ? value(for: Self.versionKey) ?? [] : field).trimmed
    }

    /// Called with the result of an update of `old`, so that the field follows the metadata.
    func followingVersion(after old: InstanceContent) -> InstanceContent {
        let (before, after) = (old.versionInMetadata, versionInMetadata)
        guard before != after, before[...] == old.programVersion else {
            return self
        }
        let parts = unpacked
        return InstanceContent(
            region: parts.region, version: after, addrs: parts.addrs, metadata: parts.metadata)
            ?? self
    }

    /// Cut as a registration by Consul's or Eureka's API cuts it.
    private var versionInMetadata: [UInt8] {
        String(decoding: value(for: Self.versionKey) ?? [], as: UTF8.self).unicodeScalars
            .prefix(250).flatMap(\.utf8)
    }
}
