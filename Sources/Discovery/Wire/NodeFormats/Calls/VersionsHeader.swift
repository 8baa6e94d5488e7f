package import DiscoveryCore

/// The header in which a node's responses list the versions of the replication protocol that it
/// speaks: `Discovery-Exchange: 1, 2`.
package enum VersionsHeader {
    package static let name = "Discovery-Exchange"
    package static let value = ExchangeVersion.allCases.map { "\($0.rawValue)" }
        .joined(separator: ", ")

    /// The highest version that both nodes speak. Release 1.0 sends no such header. If there is no
    /// common version, the other node refuses version 1 and says why.
    package static func read(_ value: String?) -> ExchangeVersion {
        let listed = (value ?? "").split { $0 == "," || $0.isWhitespace }.compactMap { UInt8($0) }
        return ExchangeVersion.allCases.last { listed.contains($0.rawValue) } ?? .v1
    }
}
