internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// Keeps the program of `discovery run` registered. The registry is called on a thread of its own,
/// so the thread that takes signals never waits for it longer than it wants to. The methods do not
/// throw: the program goes on whatever the registry does, and each problem is printed once.
final class Registrar: Sendable {
    private enum Wish { case keep, waiting, gone }

    private let instance: InstanceOptions
    private let key: API.Key?
    private let content: [(String, String)]
    /// The address where the program has to listen before it is registered.
    private let place: ServerAddress
    private let owner: ProgramRegistration.Owner
    private let isPortShared: Bool
    private let isWatching: Bool
    private let caller: RegistryConnection
    private let renewMilliseconds: Int
    /// How long one node has for a response before the next is asked. A node lets a request wait
    /// for a second if others at the same address ask too much.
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
    /// How often the program looks at its name while that is another's, or is not confirmed.
    private static let doubtMilliseconds = 3_000

    /// By default the renewals are as frequent as those of all clients. The lease is three times as
    /// long.
    init(
        _ run: RunCommand, _ caller: RegistryConnection, renewMilliseconds: Int = 30_000,
        callSeconds: Int = 3
    ) throws(CommandFailure) {
        instance = run.instance
        do throws(CommandFailure) {
            key = try instance.key(at: caller, seconds: callSeconds, addresses: run.addr)
        } catch {
            // The program starts also if no node answers. Only a wrong setting is an error.
            if case .broken = error { throw error }
            key = nil
        }
        let (metadata, declared) = try run.registration.declare(addresses: run.addr)
        owner = ProgramRegistration.Owner(addresses: run.addr)
        let id = Pair(key: ProgramRegistration.Owner.key, value: owner.id)
        content =
            [("version", run.registration.version), ("metadata", Pair.json(metadata + [id]))]
            + run.addr.map { ("addrs", $0) }
        guard let place = run.addr.first.flatMap(ServerAddress.init(address:)) else {
            throw .broken(
                Message.wrong(
                    "--addr", "\"\(run.addr.first ?? "")\"",
                    mustBe: "an address like \"http://10.0.0.1:8080\""))
        }
        if declared.lifetime == .permanent {
            throw .broken("a program of discovery run cannot be permanent: nothing would remove it")
        }
        (self.place, isWatching) = (place, run.watch)
        isPortShared = run.sharedPort
        self.caller = caller
        self.renewMilliseconds = min(
            renewMilliseconds, Int((declared.renewalInterval ?? .max) / TimeSpan.millisecond))
        self.callSeconds = callSeconds
    }

    // MARK: For the thread that takes the signals

    /// Starts to wait for the program's port, and to register the program then.
    func begin() { queue.async { [self] in keep() } }

    /// Long enough to ask every node, even behind a call to a node that hangs.
    var answerSeconds: Int { (caller.nodes.count + 1) * callSeconds }

    /// Sets the instance to waiting. Returns whether consumers are leaving the program now: the
    /// registry has done so within the time, or lists another program instead.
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
        var registration = ProgramRegistration(
            caller: caller, key: key, callSeconds: callSeconds, owner: owner)
        var due = DispatchTime.now()
        var renewalDue = due
        while true {
            _ = wished.wait(timeout: due)
            switch wish.withLock({ $0 }) {
            case .gone:
                _ = registration.change(.cancel)
                hasGone.signal()
                return
            case .waiting:
                let isTaken =
                    registration.change(.set, [("status", "2")]) || registration.isDisplaced
                isWaiting.store(isTaken, ordering: .releasing)
                hasTriedWaiting.signal()
                // From here on the instance is neither renewed nor registered again.
                due = .distantFuture
            case .keep:
                if registration.isRegistered || registration.port.isClosed {
                    watchPort(&registration)
                }
                if renewalDue <= .now() {
                    renewalDue = .now() + .milliseconds(advance(&registration))
                }
                due = min(renewalDue, .now() + .milliseconds(PortWatch.pauseMilliseconds))
            }
        }
    }

    private func state(of place: ServerAddress, _ registration: inout ProgramRegistration)
        -> ProgramPort.State
    {
        let state = ProgramPort.state(
            of: place, withinMilliseconds: Registrar.probeMilliseconds * 2)
        guard case .open(let address) = state, !isPortShared else { return state }
        return registration.listeners.isOfOtherProgram(address, port: place.port) ? .foreign : state
    }

    /// Keeps the instance waiting while its port is closed.
    private func watchPort(_ registration: inout ProgramRegistration) {
        guard let place = registration.port.place else { return }
        let wasClosed = registration.port.isClosed
        registration.port.note(state(of: place, &registration))
        if wasClosed != registration.port.isClosed {
            let change =
                wasClosed
                ? "accepts connections again" : "refuses connections, so the instance is waiting"
            StandardStream.error.write(line: "discovery run: \(place) \(change)")
        }
        guard registration.isRegistered, registration.sentStatus != registration.status else {
            return
        }
        // Without a response the status is unknown, and is sent again.
        registration.sentStatus =
            registration.change(.set, [("status", registration.status)]) ? registration.status : nil
    }

    /// Takes the next step to register the program or to renew it. Returns the milliseconds until
    /// the step after it.
    private func advance(_ registration: inout ProgramRegistration) -> Int {
        if registration.isRegistered {
            let code = registration.send(.renew)
            if registration.isDisplaced {
                return min(renewMilliseconds, Self.doubtMilliseconds)
            }
            let next = next(after: .renew, code, &registration)
            return next.step == .register ? register(&registration) : next.milliseconds
        }
        let state = state(of: place, &registration)
        guard case .open(let address) = state else {
            if let cause = registration.port.causeOfDelay(state) {
                StandardStream.error.write(
                    line: "discovery run: the program is not registered yet, because \(place) "
                        + cause)
            }
            return Registrar.probeMilliseconds
        }
        if isWatching { registration.port.place = ServerAddress(host: address, port: place.port) }
        return register(&registration)
    }

    private func register(_ registration: inout ProgramRegistration) -> Int {
        guard registration.complete(instance), let key = registration.key else {
            return next(after: .register, nil, &registration).milliseconds
        }
        // A renewal would keep the other program's instance alive.
        if registration.isDisplaced, registration.holders()?.allSatisfy(owner.owns) != true {
            return min(renewMilliseconds, Registrar.doubtMilliseconds)
        }
        let isNew = !registration.mayBeRegistered
        if isNew { warnOfOthers(named: key, registration) }
        let code = registration.send(.register, content + [("status", registration.status)])
        (registration.isRegistered, registration.sentStatus) = (
            code == .success, registration.status
        )
        if registration.isRegistered, isNew {
            StandardStream.error.write(
                line: "discovery run: registered \(key.appid) as \(key.hostname)")
        }
        return next(after: .register, code, &registration).milliseconds
    }

    private func next(
        after step: HeartbeatPace.Step, _ code: ResultCode?,
        _ registration: inout ProgramRegistration
    ) -> (step: HeartbeatPace.Step, milliseconds: Int) {
        var random = SystemRandomNumberGenerator()
        let next = registration.pace.next(
            after: step, code: code, interval: .milliseconds(renewMilliseconds), using: &random)
        let isInDoubt = code == .success && !registration.isConfirmed
        let pause = Int(next.pause / .milliseconds(1))
        return (next.step, isInDoubt ? min(pause, Self.doubtMilliseconds) : pause)
    }

    /// Says whom the program is about to replace: an instance of the same name at another address.
    private func warnOfOthers(named key: API.Key, _ registration: ProgramRegistration) {
        for other in registration.holders() ?? [] where other.addrs != owner.addresses {
            CommandOutput.note(
                "discovery run: this program replaces \(key.hostname) at "
                    + "\(other.addrs.joined(separator: " ")). If both run, give one of them "
                    + "another name: discovery run \(key.appid) NAME …")
        }
    }
}
