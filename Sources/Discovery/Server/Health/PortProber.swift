internal import DiscoveryCore
internal import DiscoveryHTTP

/// Carries out the node's probes. Used on the first loop's thread only.
///
/// Core bounds all probes together. Here each target gets one connection at a time and 40 a second,
/// however many instances name it.
final class Prober {
    private typealias Waiter = (Probe.Result) -> Void

    private unowned let loop: EventLoop
    private var connecting: [ProbeTarget: [Waiter]] = [:]
    /// Results that are given again, all until `recentEnd`, monotonic.
    private var recent: [ProbeTarget: Probe.Result] = [:]
    private var recentEnd: UInt64 = 0
    /// Until the next turn takes them.
    private var results: [Input] = []

    static let timeoutMilliseconds = 300
    /// Shorter than the pause between two probes of an instance, so each gets a new result.
    static let reuseNanoseconds: UInt64 = 25_000_000

    init(loop: EventLoop) { self.loop = loop }

    var hasResults: Bool { !results.isEmpty }

    func takeResults() -> [Input] { exchange(&results, with: []) }

    func start(_ probe: Probe) {
        var found = [Probe.Result](repeating: .unknown, count: probe.addresses.count)
        var missing = found.count
        for (index, address) in probe.addresses.enumerated() {
            connect(to: ProbeTarget(address)) { [self] result in
                found[index] = result
                missing -= 1
                if missing == 0 { results.append(.probed(probe.id, found)) }
            }
        }
    }

    private func connect(to target: ProbeTarget?, then waiter: @escaping Waiter) {
        guard let target else { return waiter(.unknown) }
        if loop.monotonicNanoseconds < recentEnd, let result = recent[target] {
            return waiter(result)
        }
        connecting[target, default: []].append(waiter)
        if connecting[target]?.count != 1 { return }
        loop.probe(
            "\(target.host)", port: target.port, timeoutMilliseconds: Self.timeoutMilliseconds
        ) {
            [self] state in connected(to: target, state)
        }
    }

    private func connected(to target: ProbeTarget, _ state: ProbeOutcome) {
        let result: Probe.Result =
            switch state {
            case .open: .open
            case .refused: .refused(port: target.port)
            case .status, .message, .callFailed, .broken, .timedOut, .unreachable: .unknown
            case .notTried, .interrupted: .unknown
            }
        if loop.monotonicNanoseconds >= recentEnd {
            (recent, recentEnd) = ([:], loop.monotonicNanoseconds + Self.reuseNanoseconds)
        }
        recent[target] = result
        for waiter in connecting.removeValue(forKey: target) ?? [] { waiter(result) }
    }
}
