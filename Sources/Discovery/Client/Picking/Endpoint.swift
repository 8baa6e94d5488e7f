internal import DiscoveryModel

/// An address of an instance.
public struct Endpoint: Sendable, Hashable {
    /// `http`, `grpc`, …
    public let scheme: String
    public let host: String
    public let port: Int
    public let instance: Instance

    /// Reads an address like `http://10.0.0.1:8080`. Nil if it has no scheme, host or port. An
    /// `http` or `https` address may leave its usual port out.
    public init?(_ address: String, of instance: Instance) {
        guard let parts = URLParts(Array(address.utf8)), !parts.scheme.isEmpty, !parts.host.isEmpty
        else { return nil }
        scheme = String(decoding: parts.scheme, as: UTF8.self)
        host = String(decoding: parts.host, as: UTF8.self)
        port = Int(parts.port)
        self.instance = instance
    }

    /// The address that a node would choose among those with this scheme, or with any.
    init?(bestOf instance: Instance, scheme: String?) {
        let addresses = InstanceAddresses(
            instance.addresses.map { Array($0.utf8) },
            metadata: instance.metadata.sorted { $0.key < $1.key })
        let wanted = scheme?.lowercased()
        let best = addresses.best(for: .any) {
            !$0.scheme.isEmpty && $0.scheme == wanted ?? $0.scheme
        }
        guard let best else { return nil }
        self.init(best.url, of: instance)
    }

    /// Scheme, host and port as a URL, like `http://10.0.0.1:8080`.
    public var url: String {
        "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }
}
