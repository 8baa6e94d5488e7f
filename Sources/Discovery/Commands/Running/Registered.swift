internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// Keeps the program of `discovery run` registered. The registry is called on a thread of its own,
/// so the thread that takes signals never waits for it longer than it wants to. The methods do not
/// throw: the program goes on whatever the registry does, and each problem is printed once.
final class Registered: Sendable {
    private enum Wish { case keep, waiting, gone }

    private let instance: InstanceOptions
    /// Names the instance in each request. Empty if the zone or the env has to come from the
    /// registry, and no node has answered yet.
    private let key: [(String, String)]
    private let content: [(String, String)]
    /// The address where the program has to listen before it is registered.
    private let place: Endpoint
    private let isWatching: Bool
    private let caller: RegistryConnection
    private let renewMilliseconds: Int
    /// How long one node has for an answer before the next is asked. A node lets a request wait for
    /// a second if others at the same address ask too much.
    private let callSeconds: Int
    private let wish = Mutex(Wish.keep)
    /// Signalled with every new wish.
    private let wished = DispatchSemaphore(value: 0)
    /// Signalled when the attempt to take the program out of traffic is over. `isWaiting` says
    /// whether the registry has done it.
    private let hasTriedWaiting = DispatchSemaphore(value: 0)
    private let isWaiting = Atomic(false)
    private let hasGone = DispatchSemaphore(value: 0)
    private let queue = DispatchQueue(label: "discovery.run")

    private static let probeMilliseconds = 100
    private static let retryMilliseconds = 1000
    /// A message is printed if the port is still closed after this time.
    private static let patienceMilliseconds = 10_000

    /// By default the renewals are as frequent as those of all clients. The lease is three times as
    /// long.
    init(
        _ run: RunCommand, _ caller: RegistryConnection, renewMilliseconds: Int = 30_000,
        callSeconds: Int = 3
    ) throws(CommandFailure) {
        instance = run.instance
        do throws(CommandFailure) {
            key = try instance.fields(at: caller, seconds: callSeconds)
        } catch {
            // The program starts also if no node answers. Only a wrong setting is an error.
            if case .broken = error { throw error }
            key = []
        }
        let (metadata, declared) = try run.declarations.declare(run.meta, addresses: run.addr)
        content =
            [("version", run.version), ("metadata", Pair.json(metadata))]
            + run.addr.map { ("addrs", $0) }
        guard let place = run.addr.first.flatMap(Registered.place) else {
            throw .broken(
                Message.wrong(
                    "--addr", "\"\(run.addr.first ?? "")\"",
                    mustBe: "an address like \"http://10.0.0.1:8080\""))
        }
        if declared.lifetime == .permanent {
            throw .broken("a program of discovery run cannot be permanent: nothing would remove it")
        }
        (self.place, isWatching) = (place, run.watch)
        self.caller = caller
        self.renewMilliseconds = min(
            renewMilliseconds, Int((declared.renewalInterval ?? .max) / Duration.millisecond))
        self.callSeconds = callSeconds
    }

    /// Host and port of an address with its scheme.
    private static func place(of address: String) -> Endpoint? {
        guard let scheme = address.firstRange(of: "://") else { return nil }
        let rest = address[scheme.upperBound...].prefix { $0 != "/" && $0 != "?" }
        return Endpoint(String(rest)).flatMap { $0.port > 0 && !$0.isWildcard ? $0 : nil }
    }

    // MARK: For the thread that takes the signals

    /// Starts to wait for the program's port, and to register the program then.
    func begin() { queue.async { [self] in keep() } }

    /// Long enough to ask every node, even behind a call to a node that hangs.
    var answerSeconds: Int { (caller.nodes.count + 1) * callSeconds }

    /// Sets the instance to waiting. Returns whether the registry has done so within the time.
    func setWaiting(within seconds: Int) -> Bool {
        make(.waiting)
        guard hasTriedWaiting.wait(timeout: .now() + .seconds(seconds)) == .success else {
            return false
        }
        return isWaiting.load(ordering: .acquiring)
    }

    func beginCancel() { make(.gone) }

    /// Returns when the instance is cancelled, or when the time is over: then it is evicted when
    /// its lease runs out.
    func cancel(within seconds: Int) {
        make(.gone)
        // Signalled again, because `cancel` may be called twice.
        if hasGone.wait(timeout: .now() + .seconds(seconds)) == .success { hasGone.signal() }
    }

    private func make(_ new: Wish) {
        wish.withLock { $0 = new }
        wished.signal()
    }

    // MARK: The registration's own thread

    private func keep() {
        var post = Post(caller: caller, key: key, callSeconds: callSeconds)
        var due = DispatchTime.now()
        var renewalDue = due
        var probes = 0
        while true {
            _ = wished.wait(timeout: due)
            switch wish.withLock({ $0 }) {
            case .gone:
                if post.mayBeRegistered { _ = post.send(.cancel) }
                hasGone.signal()
                return
            case .waiting:
                let isTaken = post.mayBeRegistered && post.send(.set, [("status", "2")]) == 0
                isWaiting.store(isTaken, ordering: .releasing)
                hasTriedWaiting.signal()
                // From here on the instance is neither renewed nor registered again.
                due = .distantFuture
            case .keep:
                if post.isRegistered || post.port.isClosed { watchPort(&post) }
                if renewalDue <= .now() {
                    renewalDue = .now() + .milliseconds(advance(&post, &probes))
                }
                due = min(renewalDue, .now() + .milliseconds(PortWatch.pauseMilliseconds))
            }
        }
    }

    /// Keeps the instance waiting while its port is closed.
    private func watchPort(_ post: inout Post) {
        guard let place = post.port.place else { return }
        let wasClosed = post.port.isClosed
        post.port.note(Probe.state(of: place, withinMilliseconds: Registered.probeMilliseconds * 2))
        if wasClosed != post.port.isClosed {
            let change =
                wasClosed
                ? "accepts connections again" : "refuses connections, so the instance is waiting"
            StandardStream.error.write(line: "discovery run: \(place) \(change)")
        }
        guard post.isRegistered, post.sentStatus != post.status else { return }
        // Without an answer the status is unknown, and is sent again.
        post.sentStatus = post.send(.set, [("status", post.status)]) == 0 ? post.status : nil
    }

    /// Takes the next step to register the program or to renew it. Returns the milliseconds until
    /// the step after it.
    private func advance(_ post: inout Post, _ probes: inout Int) -> Int {
        if post.isRegistered {
            let code = post.send(.renew)
            if code == -404 { return register(&post) }
            return code == nil ? Registered.retryMilliseconds : renewMilliseconds
        }
        let state = Probe.state(of: place, withinMilliseconds: Registered.probeMilliseconds * 2)
        guard case .open(let address) = state else {
            probes += 1
            if probes * Registered.probeMilliseconds == Registered.patienceMilliseconds {
                StandardStream.error.write(
                    line: "discovery run: the program is not registered yet, because \(place) "
                        + "does not accept connections")
            }
            return Registered.probeMilliseconds
        }
        if isWatching { post.port.place = Endpoint(host: address, port: place.port) }
        return register(&post)
    }

    private func register(_ post: inout Post) -> Int {
        guard post.complete(instance) else { return Registered.retryMilliseconds }
        let isNew = !post.mayBeRegistered
        if isNew { warnOfOther(post.key) }
        post.isRegistered = post.send(.register, content + [("status", post.status)]) == 0
        post.sentStatus = post.status
        if post.isRegistered, isNew {
            let name = Dictionary(post.key) { $1 }
            StandardStream.error.write(
                line: "discovery run: registered \(name["appid"] ?? "") as "
                    + "\(name["hostname"] ?? "")")
        }
        return post.isRegistered ? renewMilliseconds : Registered.retryMilliseconds
    }

    /// Says whom the program is about to replace: an instance of the same name at another address.
    private func warnOfOther(_ key: [(String, String)]) {
        let name = Dictionary(key) { $1 }
        let addresses = content.filter { $0.0 == "addrs" }.map(\.1)
        let fields = key.filter { ["env", "appid", "zone"].contains($0.0) } + [("status", "3")]
        var zones: [JSONTree.Member] = []
        do throws(CommandFailure) {
            zones = try caller.get(.fetch, fields, seconds: callSeconds).data.instancesByZone
        } catch {
            // Without an answer nobody can be warned.
        }
        for instance in zones.flatMap(\.value.items)
        where instance["hostname"].text == name["hostname"] {
            let others = instance["addrs"].items.map(\.text)
            if others == addresses { continue }
            StandardStream.error.write(
                line: Message.shown(
                    "discovery run: this program replaces \(name["hostname"] ?? "") at "
                        + "\(others.joined(separator: " ")). If both run, give one of them another "
                        + "name: discovery run \(name["appid"] ?? "") NAME …"))
        }
    }

    private struct Post {
        let caller: RegistryConnection
        private(set) var key: [(String, String)]
        let callSeconds: Int
        var isRegistered = false
        var port = PortWatch()
        var status: String { port.isClosed ? "2" : "1" }
        /// The status that the registry has taken last.
        var sentStatus: String?
        /// Whether a register was sent. Even if its answer was lost, the registry may have taken
        /// it.
        private(set) var mayBeRegistered = false
        private var complaint = ""

        init(caller: RegistryConnection, key: [(String, String)], callSeconds: Int) {
            self.caller = caller
            self.key = key
            self.callSeconds = callSeconds
        }

        /// Asks the registry for the zone and the env that are not set. Returns whether the
        /// instance has its whole name.
        mutating func complete(_ instance: InstanceOptions) -> Bool {
            if !key.isEmpty { return true }
            do throws(CommandFailure) {
                key = try instance.fields(at: caller, seconds: callSeconds)
                return true
            } catch {
                note("\(error)", of: .register)
                return false
            }
        }

        /// The code of the answer, or nil if no node answers.
        mutating func send(_ route: Route, _ fields: [(String, String)] = []) -> Int? {
            if route == .register { mayBeRegistered = true }
            var failure = ""
            var code: Int?
            do throws(CommandFailure) {
                let answer = try caller.post(route, key + fields, seconds: callSeconds)
                code = answer.code
                if answer.code != 0, answer.code != -404 {
                    failure = "the registry answered \(answer.code): \(answer.message)"
                }
            } catch {
                failure = "\(error)"
            }
            if code == 0, !complaint.isEmpty {
                StandardStream.error.write(line: "discovery run: \(route.name) has succeeded")
                complaint = ""
            }
            note(failure, of: route)
            return code
        }

        /// Prints a failure, unless it is the same as the last one. Empty: there was none.
        private mutating func note(_ failure: String, of route: Route) {
            if failure.isEmpty || failure == complaint { return }
            StandardStream.error.write(
                line: "discovery run: \(route.name) failed: "
                    + Message.shown(failure.replacing("\n", with: "; ")))
            complaint = failure
        }
    }
}
