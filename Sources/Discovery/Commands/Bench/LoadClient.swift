internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

struct LoadRequest {
    let route: Route
    /// An index of `RegistryConnection.nodes`.
    let node: Int
    let call: OutgoingCall
}

/// Sends the requests of a load test from the calling thread, checks their codes, and watches
/// whether this thread keeps up.
final class LoadClient {
    let registry: RegistryConnection
    /// Requests under way, besides held polls.
    private(set) var pendingCount = 0
    /// The longest time for which this thread was late.
    private(set) var longestStall = TimeSpan.zero
    /// The part of the last `run` in which this thread did not wait for events.
    private(set) var busyPercent = 0
    private var lastStep = now
    private var failure: CommandFailure?
    private let loop: EventLoop
    private let signals: SignalQueue
    private let showsProgress: Bool

    static var now: Instant { Instant(Int64(Clocks.monotonic)) }
    /// The longest wait for events, so that a stall shows even if nothing is due.
    private static let tick = 5 * TimeSpan.millisecond
    private static let success = Array(#"{"code":0,"#.utf8)

    init(_ registry: RegistryConnection, _ signals: SignalQueue, showsProgress: Bool)
        throws(CommandFailure)
    {
        (self.registry, self.signals, self.showsProgress) = (registry, signals, showsProgress)
        do { loop = try .forThisThread() } catch { throw .broken("\(error)") }
    }

    func request(_ route: Route, _ fields: NameValuePairs, at node: Int, hold: Int? = nil)
        -> LoadRequest
    {
        let time = (route.seconds + 5) * 1_000
        let call = registry.request(
            route, fields, at: registry.nodes[node], milliseconds: time, hold: hold)
        return LoadRequest(route: route, node: node, call: call)
    }

    /// `done` gets the body of a response with code 0. What it throws ends `run`.
    @discardableResult
    func send(
        _ request: LoadRequest, isHeld: Bool = false,
        done: @escaping (Result<[UInt8], CommandFailure>) throws(CommandFailure) -> Void
    ) -> PendingCall {
        if !isHeld { pendingCount += 1 }
        return loop.call(request.call) {
            [self, route = request.route, node = request.node] outcome in
            if !isHeld { pendingCount -= 1 }
            do throws(CommandFailure) {
                try done(body(of: outcome, route, node))
            } catch {
                failure = failure ?? error
            }
        }
    }

    private func body(of outcome: CallOutcome, _ route: Route, _ node: Int)
        -> Result<[UInt8], CommandFailure>
    {
        if case .success(let reply) = outcome, reply.status == 200,
            reply.body.span.extracting(first: Self.success.count).holdsSame(as: Self.success.span)
        {
            return .success(reply.body)
        }
        let place = "\(route.name) at \(registry.nodes[node])"
        do {
            let response = try NodeResponse(outcome, to: route, of: registry.nodes[node])
            if response.code == .success { return .success(Array(response.tree.json.utf8)) }
            return .failure(.refused(code: response.code, message: "\(place): \(response.message)"))
        } catch {
            // After Ctrl-Z, calls have timed out by no fault of the node.
            let (text, isOwn) = ("\(place): \(error)", Self.now - lastStep > 5 * TimeSpan.second)
            return .failure(
                isOwn ? .inconclusive("\(text); the generator was stopped") : .negative(text))
        }
    }

    /// Takes turns of the loop until `step` returns nil. `step` sends what is due, and returns when
    /// more will be due. Throws the first failure of a response, or at a signal.
    func run(_ progress: @autoclosure () -> String, step: (_ now: Instant) -> Instant?)
        throws(CommandFailure)
    {
        let start = Self.now
        var (now, nextLook, waited) = (start, start, TimeSpan.zero)
        defer { busyPercent = 100 - Int(100 * waited / max(.nanosecond, now - start)) }
        while true {
            if now >= nextLook || failure != nil {
                nextLook = now + 200 * TimeSpan.millisecond
                show(progress: progress())
                if let signal = signals.next(before: 0), signal.number != SIGCHLD {
                    failure = .ended(128 + signal.number)
                }
                if let failure = failure.take() { throw failure }
            }
            guard let due = step(now) else { return }
            // The loop counts a deadline from the start of its last turn.
            let idle = Self.now
            lastStep = now
            let wait = max(.zero, min(due - idle, Self.tick))
            loop.setDeadline(
                monotonicNanoseconds: loop.monotonicNanoseconds + UInt64(wait.nanoseconds))
            loop.turn()
            waited += Instant(Int64(loop.monotonicNanoseconds)) - idle
            let previous = exchange(&now, with: Self.now)
            longestStall = max(longestStall, now - previous - wait)
        }
    }

    /// Sends requests as fast as the nodes respond, `window` at once, until `sendNext` has no more.
    func runClosedLoop(_ progress: @autoclosure () -> String, window: Int, sendNext: () -> Bool)
        throws(CommandFailure)
    {
        try run(progress()) { now in
            while pendingCount < window, sendNext() {}
            return pendingCount > 0 ? now + .second : nil
        }
    }

    /// Replaces the terminal's last line.
    func show(progress: String) {
        if showsProgress { StandardStream.output.write(Array("\r\u{1B}[K\(progress)".utf8)) }
    }

    /// Forgets the stalls of the preparation.
    func beginMeasuring() { longestStall = .zero }
}
