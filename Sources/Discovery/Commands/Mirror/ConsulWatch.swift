internal import DiscoveryCore
internal import DiscoveryWire
internal import Dispatch
import Glibc
internal import Synchronization

/// Three blocking queries, however many services there are. The two about checks tell whose health
/// has changed. The one about the catalog tells only that some service has changed.
final class ConsulWatch: Sendable {
    struct News {
        var hasCatalogChanged = false
        /// In lower case.
        var services: Set<String> = []
        var machines: Set<String> = []
        /// After a failure, Consul may have lost its data.
        var failure: CommandFailure?
    }

    /// A check in a state, as long as it stays the same.
    private struct Check: Hashable {
        let machine: String
        let service: String
        let id: String
        let index: Int64
    }

    private static let catalog = "catalog/services"
    private static let holdSeconds = 60
    /// A busy Consul ends every query at once.
    private static let pauseMicroseconds: UInt32 = 200_000

    private let news = Mutex<News?>(nil)
    private let arrival = DispatchSemaphore(value: 0)

    /// Runs until the process ends.
    init(_ api: ConsulAPI) {
        for path in [Self.catalog, "health/state/critical", "health/state/warning"] {
            DispatchQueue(label: "discovery.mirror").async { self.follow(path, api) }
        }
    }

    /// What has happened since the last call.
    func take(within time: TimeSpan) -> News {
        let end = DispatchTime.now() + .nanoseconds(Int(max(.zero, time).nanoseconds))
        guard arrival.wait(timeout: end) == .success else { return News() }
        return news.withLock { $0.take() } ?? News()
    }

    private func note(_ change: (inout News) -> Void) {
        news.withLock { news in
            if news == nil { arrival.signal() }
            var all = news.take() ?? News()
            change(&all)
            news = all
        }
    }

    private func follow(_ path: String, _ api: ConsulAPI) {
        var (index, checks): (Int64, Set<Check>) = (0, [])
        while true {
            do throws(CommandFailure) {
                let query = [("index", "\(index)"), ("wait", "\(Self.holdSeconds)s")]
                let response = try api.get(path, query, seconds: Self.holdSeconds + 15)
                let new = max(1, try api.index(of: response))
                if new < index { throw api.server.failure("its index has gone back") }
                if path != Self.catalog {
                    let present = Self.checks(in: try api.server.tree(of: response))
                    note(exchange(&checks, with: present).symmetricDifference(present))
                } else if new != index {
                    note { $0.hasCatalogChanged = true }
                }
                index = new
                usleep(Self.pauseMicroseconds)
            } catch {
                index = 0
                note { $0.failure = error }
                sleep(1)
            }
        }
    }

    private func note(_ changed: Set<Check>) {
        note { news in
            news.machines.formUnion(changed.filter(\.service.isEmpty).map(\.machine))
            news.services.formUnion(changed.filter { !$0.service.isEmpty }.map(\.service))
        }
    }

    private static func checks(in tree: JSONTree) -> Set<Check> {
        Set(
            tree.items.map {
                Check(
                    machine: $0["Node"].text, service: $0["ServiceName"].text.lowercased(),
                    id: $0["CheckID"].text, index: $0["ModifyIndex"].integer)
            })
    }
}
