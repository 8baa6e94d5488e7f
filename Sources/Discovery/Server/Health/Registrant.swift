internal import DiscoveryCore

/// Whoever has registered a check, for the sharing of a node's means. Addresses share them, because
/// a client can make up any number of apps. Apps share an address's part, because it may be a
/// proxy's.
struct Registrant: Hashable {
    let app: AppKey
    /// As in `CheckRun`.
    let source: [UInt8]
}

extension CheckRun {
    var registrant: Registrant { Registrant(app: app, source: source) }
}
