package import DiscoveryCore
package import DiscoveryHTTP
internal import Synchronization

/// The responses and fragments that were encoded from one view, by encoder. They live as long as
/// the view, so a change is encoded once for ten thousand waiters. Callable from any thread.
package final class BodyCache: ViewAttachment {
    /// Clients choose the parameters of encoders, so the number of entries needs a limit.
    package static let entriesMax = 64
    /// Enough for a balance in each zone of an app, besides its lists.
    private static let fragmentsMax = 128

    private let responses = Mutex(Entries<AnyEncoder, Response>(countMax: entriesMax))
    private let gzipped = Mutex(Entries<AnyEncoder, Response>(countMax: entriesMax))
    private let fragments = Mutex(Entries<FragmentKey, [SharedBody.Piece]>(countMax: fragmentsMax))
    private let memory: MemoryBudget?
    private let rowBytes: Int
    /// What outlives the view: the node's lists, from which responses are put together.
    package let lists: ListCache?

    /// The rows of the view are charged to `memory` until the view is freed.
    package init(rowCount: Int = 0, in memory: MemoryBudget? = nil, lists: ListCache? = nil) {
        (self.memory, self.lists) = (memory, lists)
        rowBytes = rowCount * AppView.rowBytes
        memory?.charge(rowBytes)
    }

    deinit { memory?.charge(-rowBytes) }

    package static func of(_ attachment: (any ViewAttachment)?) -> BodyCache? {
        attachment as? BodyCache
    }

    package func response(_ encoder: AnyEncoder) -> Response? {
        responses.withLock { $0.find(encoder) }
    }

    package func gzipped(_ encoder: AnyEncoder) -> Response? {
        gzipped.withLock { $0.find(encoder) }
    }

    package func insert(gzipped response: Response, for encoder: AnyEncoder) -> Response {
        gzipped.withLock { $0.insert(response, for: encoder) }
    }

    package func fragment(_ key: FragmentKey) -> [SharedBody.Piece]? {
        fragments.withLock { $0.find(key) }
    }

    /// Two threads may encode the same. Both then get the response of the first.
    package func insert(_ response: Response, for encoder: AnyEncoder) -> Response {
        responses.withLock { $0.insert(response, for: encoder) }
    }

    func insert(_ fragment: [SharedBody.Piece], for key: FragmentKey) -> [SharedBody.Piece] {
        fragments.withLock { $0.insert(fragment, for: key) }
    }
}

/// A few values. Once they are many, the least recently used makes room for a new one.
private struct Entries<Key: Equatable, Value> {
    let countMax: Int
    /// The most recently used last.
    var entries: [(key: Key, value: Value)] = []

    mutating func find(_ key: Key) -> Value? {
        guard let index = entries.indices.last(where: { entries[$0].key == key }) else {
            return nil
        }
        if entries.count <= countMax / 2 { return entries[index].value }
        entries.append(entries.remove(at: index))
        return entries[entries.count - 1].value
    }

    mutating func insert(_ value: Value, for key: Key) -> Value {
        if let known = find(key) { return known }
        if entries.count == countMax { entries.removeFirst() }
        entries.append((key, value))
        return value
    }
}
