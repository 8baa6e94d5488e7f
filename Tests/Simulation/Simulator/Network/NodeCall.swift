import DiscoveryBilibiliNodes
import DiscoveryCore

/// A request of one node to another, as it is on the wire.
enum NodeRequest: Equatable {
    case nodes
    case fetchAll
    case exchange(Exchange)
    case write(BilibiliWrite)
    /// Only bilibili nodes send this one.
    case set([SetRequest.Change], version: RecordVersion, isSameZone: Bool)

    init(_ content: PeerRequest.Content) {
        switch content {
        case .nodes: self = .nodes
        case .fetchAll: self = .fetchAll
        case .exchange(let exchange): self = .exchange(exchange)
        case .write(let write): self = .write(write)
        }
    }
}

struct NodeCall {
    var id: UInt64
    var address: String
    var request: NodeRequest
    var timeout: TimeSpan
    var isCompressed = false
    /// When the call fails, whatever progress it makes, by the world's time.
    var limit = TimeSpan.max
    /// When a segment of the request or the response last got through, by the world's time.
    var lastProgress: TimeSpan?
}
