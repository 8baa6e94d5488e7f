internal import DiscoveryCore
internal import DiscoveryWire

/// The name of an instance within one env.
struct ImportKey: Hashable {
    let app: String
    let zone: String
    let hostname: String

    static func == (one: Self, other: Self) -> Bool {
        one.hostname.exact == other.hostname.exact && one.app.exact == other.app.exact
            && one.zone.exact == other.zone.exact
    }
}

/// An instance as its source wants it, in all that the source decides.
struct WantedInstance: Equatable {
    var status: InstanceStatus
    var addresses: [String]
    var metadata: [String: String]
    var version = ""
    var region = ""
    /// For a registered copy: the value of `ImporterConventions.urlKey`.
    var sourceURL: String?

    /// This instance with the status of `newer`. It is not up if its first address is gone.
    func withStatus(of newer: WantedInstance) -> WantedInstance {
        var instance = self
        let isInPlace = addresses.first.map(newer.addresses.contains) == true
        instance.status = isInPlace ? newer.status : .waiting
        return instance
    }

    func digest(as key: ImportKey) -> UInt64 {
        ImporterConventions.digest(
            ([key.app, key.zone, key.hostname] + addresses).map { Array($0.utf8) }, status)
    }
}

/// Most sources name an instance once, and decide all of it.
extension WantedInstance: InstanceClaim {
    var isUp: Bool { status == .up }

    static func instance(of claims: [WantedInstance]) -> WantedInstance { claims[0] }

    static func decidedPart(of held: WantedInstance) -> WantedInstance {
        var decided = held
        decided.sourceURL = nil
        return decided
    }

    static func title(of key: ImportKey) -> String { "\(key.app) \(key.hostname)" }
}
