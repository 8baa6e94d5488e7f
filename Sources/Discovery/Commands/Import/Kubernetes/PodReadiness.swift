internal import DiscoveryWire

/// Which pods take traffic: those that serve and are not terminating.
enum PodReadiness {
    /// With `publishNotReadyAddresses` every pod is `ready`, and only `serving` tells the truth.
    static func isUp(_ conditions: JSONTree) -> Bool {
        let serving = conditions["serving"] == .null ? conditions["ready"] : conditions["serving"]
        return serving != .boolean(false) && conditions["terminating"] != .boolean(true)
    }
}
