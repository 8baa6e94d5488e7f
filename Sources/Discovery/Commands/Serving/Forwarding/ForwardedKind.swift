internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// What the forwarder has to know of a request: how long it may take, and how it fails.
enum ForwardedKind: Equatable {
    /// The outcome is in the body's `code`. Without a route, the node will not know the path.
    case native(Route?)
    /// A request of Consul, Eureka, Envoy or Prometheus has its outcome in the HTTP status.
    case foreignRead(patience: Int)
    case foreignWrite

    private static let longMilliseconds = Route.poll.seconds * 1_000
    /// Longer than a node lets a client wait that asks too much. `discovery run` waits for 3 s.
    private static let patienceMilliseconds = 2_000

    /// `envoyTimeout`: the header in which Envoy says how many milliseconds it waits.
    init(_ method: Method, path: String, query: [Substring], envoyTimeout: String) {
        func value(_ name: String) -> String? {
            query.first { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
        }
        if path.hasPrefix("/discovery/") {
            self = .native(Route.allCases.first { $0.path == path })
        } else if path == "/v3/discovery:endpoints" {
            // A node responds after three quarters of that time.
            self = .foreignRead(patience: (Int(envoyTimeout) ?? 1_000) / 8 * 7)
        } else if method != .get {
            self = .foreignWrite
        } else if path.hasPrefix("/v1/"), let index = value("index"), index != "0" {
            let wait = value("wait").flatMap(DurationText.milliseconds).flatMap {
                $0 > 0 ? $0 : nil
            }
            self = .foreignRead(patience: min(wait ?? .max, Self.longMilliseconds) + 250)
        } else {
            self = .foreignRead(patience: Self.patienceMilliseconds)
        }
    }

    var isNative: Bool { if case .native = self { true } else { false } }

    /// How many milliseconds a node may take before the next is asked.
    var timeout: Int {
        switch self {
        case .native(let route): (route ?? .register).seconds * 1_000
        case .foreignRead: Self.longMilliseconds
        case .foreignWrite: Route.register.seconds * 1_000
        }
    }

    /// A client that leaves after so many milliseconds has given the node up.
    var patience: Int {
        switch self {
        case .native(.poll), .native(.polls), .native(.events): .max
        case .foreignRead(let patience): patience
        default: Self.patienceMilliseconds
        }
    }

    /// Whether further requests go to another node. In Consul's API 500 is also a client's mistake,
    /// and all nodes give 501 for the same requests.
    func blamesNode(status: Int) -> Bool { status >= (isNative ? 500 : 502) }

    /// Whether another node is asked at once. Native clients do that themselves.
    func isRepeated(afterStatus status: Int) -> Bool { !isNative && status == 503 }
}
