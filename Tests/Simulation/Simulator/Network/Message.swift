import DiscoveryBilibiliNodes
import DiscoveryCore

/// A request on its way to a host.
struct Message {
    enum Sender {
        /// A call of a node. A duplicate that the network makes has the same number.
        case host(Int, incarnation: Int, call: UInt64)
        case provider(Int, serial: Int)
        case watcher(Int, serial: Int)
        case watcherLeft(Int, serial: Int)
    }

    enum Content {
        case peer(NodeRequest)
        case client(ClientRequest)
        /// The client of a poll hung up.
        case left
    }

    var sender: Sender
    var content: Content
    /// When a client sent the request, by the world's time.
    var sent: TimeSpan?
    /// The release that has written an exchange.
    var release = Release.present
}

/// What a client of the registry asks for.
enum ClientRequest {
    case register(Registration)
    case renew(InstanceKey)
    case cancel(InstanceKey)
    case set(SetRequest.Change)
    case poll(app: Int, latest: Int64, zone: String, hold: TimeSpan)

    var isWrite: Bool {
        switch self {
        case .register, .cancel, .set: true
        case .renew, .poll: false
        }
    }

    var name: String {
        switch self {
        case .register: "register"
        case .renew: "renew"
        case .cancel: "cancel"
        case .set: "set"
        case .poll: "poll"
        }
    }
}

/// What a client is answered: the `code`, and for a poll what the client sees.
struct ClientAnswer {
    var code: Int
    var seen: Seen?
    /// The process that gave the answer. When the answer arrives, another process may run on the
    /// host.
    var incarnation = 0

    /// No connection, a broken one, or no answer in time.
    static let failed = ClientAnswer(code: 1, seen: nil)

    /// What a consumer would keep of one application.
    struct Seen {
        var latest: Int64
        var signature: UInt64
        var isEmpty: Bool
    }
}

/// A request that a node has received and may still answer.
struct PendingRequest {
    let host: Int
    let incarnation: Int
    let sender: Message.Sender
    let request: Message.Content
    /// When the request arrived, by the world's time and by the host's monotonic clock.
    let arrived: TimeSpan
    let monotonic: Instant
    /// When a client sent the request, by the world's time.
    let sent: TimeSpan
    /// The number of the step in which the node takes the request in.
    let step: Int
    /// The number of the `SourceWrite` that the request became; nil for requests that are no writes
    /// of clients.
    var write: Int?
}

/// The last poll of a watcher that arrived at a node.
struct HeldPoll {
    let request: UInt64
    /// The watcher's number for the poll.
    let serial: Int
}
