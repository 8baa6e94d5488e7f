internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// Two blocking queries, however many services there are. The list of checks tells which service
/// has changed its health, or the tags or the number of its checked instances. The catalog tells
/// only that some service has changed.
final class ConsulWatch: Sendable {
    struct News {
        var needsSweep = false
        /// Folded.
        var services: Set<String> = []
        var machines: Set<String> = []
        /// After a failure, Consul may have lost its data.
        var failure: CommandFailure?
    }

    private struct Check: Hashable {
        let machine: String
        let service: String
        let id: String
        let status: String
        let tags: [String]
    }

    private static let catalog = "catalog/services"
    /// Below the usual time-outs of proxies, also with the jitter that Consul adds.
    private static let holdSeconds = 25
    /// A busy Consul ends every query at once.
    private static let pause = 200 * TimeSpan.millisecond

    private let news = Mutex<News?>(nil)
    private let arrival = DispatchSemaphore(value: 0)

    /// Runs until the process ends.
    init(_ api: ConsulAPI) {
        for path in [Self.catalog, "health/state/any"] {
            DispatchQueue(label: "discovery.mirror").async { self.follow(path, api) }
        }
    }

    /// What has happened since the last call. Nil if no query has ended.
    func take(within time: TimeSpan) -> News? {
        let end = DispatchTime.now() + .nanoseconds(Int(max(.zero, time).nanoseconds))
        return arrival.wait(timeout: end) == .success ? news.withLock { $0.take() } : nil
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
                let began = Clocks.now.monotonic
                var changed: Set<Check> = []
                if path != Self.catalog, new != index {
                    let present = Self.checks(in: try api.server.tree(of: response))
                    changed = exchange(&checks, with: present).symmetricDifference(present)
                }
                // A first response has nothing to be compared with.
                note(
                    index == 0 ? [] : changed,
                    needsSweep: index == 0 || (path == Self.catalog && new != index))
                index = new
                let pause = Self.pause + 2 * (Clocks.now.monotonic - began)
                Clocks.sleep(for: min(pause, .minute))
            } catch {
                index = 0
                note { $0.failure = error }
                Clocks.sleep(for: .second)
            }
        }
    }

    private func note(_ changed: Set<Check>, needsSweep: Bool) {
        note { news in
            news.needsSweep = news.needsSweep || needsSweep
            news.machines.formUnion(changed.filter(\.service.isEmpty).map(\.machine))
            news.services.formUnion(changed.filter { !$0.service.isEmpty }.map(\.service))
        }
    }

    private static func checks(in tree: JSONTree) -> Set<Check> {
        Set(
            tree.items.map {
                Check(
                    machine: $0["Node"].text, service: ConsulAPI.folded($0["ServiceName"].text),
                    id: $0["CheckID"].text, status: $0["Status"].text,
                    tags: $0["ServiceTags"].items.map(\.text))
            })
    }
}
