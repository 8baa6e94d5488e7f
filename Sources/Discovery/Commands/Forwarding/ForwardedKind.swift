internal import DiscoveryHTTP
internal import DiscoveryWire

/// What the forwarder has to know of a request: how long it may take, and how it fails.
enum ForwardedKind: Equatable {
    /// The outcome is in the body's `code`. Without a route, the node will not know the path.
    case native(Route?)
    /// Of Consul, Eureka, Envoy or Prometheus: the outcome is the HTTP status.
    case foreign(isRead: Bool, mayBeHeld: Bool)

    /// Longer than a node holds a poll, and shorter than any native client waits for one.
    private static let longMilliseconds = 39_000
    /// A node that takes longer for a response that it has at once does not work. Clients wait long
    /// enough for a second node.
    private static let shortMilliseconds = 5_000

    init(_ method: Method, _ path: String) {
        if path.hasPrefix("/discovery/") {
            self = .native(Route.allCases.first { $0.path == path })
        } else if path == "/v3/discovery:endpoints" {
            self = .foreign(isRead: true, mayBeHeld: true)
        } else {
            let isRead = method == .get
            self = .foreign(isRead: isRead, mayBeHeld: isRead && path.hasPrefix("/v1/"))
        }
    }

    var isNative: Bool { if case .native = self { true } else { false } }

    var mayBeHeld: Bool {
        switch self {
        case .native(let route): route == .poll || route == .polls
        case .foreign(_, let mayBeHeld): mayBeHeld
        }
    }

    /// How long a node may take.
    var milliseconds: Int {
        switch self {
        // Held, or perhaps with many instances.
        case .native(.poll), .native(.polls), .native(.fetch), .native(.fetchs), .native(.balance),
            .native(.fetchAll), .foreign(isRead: true, _):
            Self.longMilliseconds
        default: Self.shortMilliseconds
        }
    }

    /// Whether the next request goes to another node. All nodes give 501 for the same requests.
    func blamesNode(status: Int) -> Bool { status >= 500 && (isNative || status != 501) }
}
