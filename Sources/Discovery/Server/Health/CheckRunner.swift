internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared

/// Carries out the node's TCP and HTTP checks, which Core bounds in number and rate. Used on the
/// first loop's thread only.
final class CheckRunner {
    let names: NameCache
    private unowned let loop: EventLoop
    private let policy: ProbePolicy
    /// By whether they verify. Made at first use, because reading the system's takes a while.
    private var authorities: [Bool: TrustedAuthorities] = [:]
    /// Until the next turn takes them.
    private var results: [Input] = []

    /// Further addresses of a name are not tried.
    static let addressesMax = 3

    init(loop: EventLoop, policy: ProbePolicy) {
        (self.loop, self.policy) = (loop, policy)
        names = NameCache(loop: loop)
    }

    var hasResults: Bool { !results.isEmpty }

    func takeResults() -> [Input] { exchange(&results, with: []) }

    func start(_ run: CheckRun) {
        if let address = ProbePolicy.address(of: run.check, source: run.source) {
            return start(run, at: [address])
        }
        // Without a source, the name would mean this node's machine.
        if run.check.host == "localhost" {
            return finish(run, .skipped("this node does not know where the register came from"))
        }
        names.resolve(run.check.host) { [self] found in
            switch found {
            case .success([]): finish(run, .silent("is not reached: the name has no address"))
            case .success(let addresses): start(run, at: addresses)
            case .failure(let failure): finish(run, .skipped("\(failure)"))
            }
        }
    }

    /// The addresses that are judged are those that are called: nothing resolves the name again.
    private func start(_ run: CheckRun, at addresses: [IPAddress]) {
        let objections = addresses.map {
            policy.objection(to: $0, of: run.check, source: run.source)
        }
        let allowed = zip(addresses, objections).filter { $1 == nil }.map(\.0)
        if allowed.isEmpty {
            return finish(run, .skipped(objections.compactMap(\.self).first ?? "it has no address"))
        }
        do throws(TLSProblem) {
            call(allowed.prefix(Self.addressesMax), run, try request(of: run.check, run.headers))
        } catch {
            finish(run, .skipped("the node cannot set up TLS"))
        }
    }

    private func request(of check: Check, _ given: [CheckHeader]) throws(TLSProblem)
        -> ProbeRequest?
    {
        guard check.sendsBytes else { return nil }
        let verifies = check.verifiesCertificate
        if check.kind == .https, authorities[verifies] == nil {
            authorities[verifies] = verifies ? try TrustedAuthorities(file: nil) : try .anyone()
        }
        let usual = [
            ("Host", check.authority), ("User-Agent", "discovery-check"), ("Accept", "*/*"),
        ]
        let names = Set(given.map { $0.name.lowercased() })
        return ProbeRequest(
            method: check.method, target: check.path,
            headers: usual.filter { !names.contains($0.0.lowercased()) }
                + given.map { ($0.name, $0.value) },
            tls: check.kind == .https ? authorities[verifies].map { ($0, check.host) } : nil)
    }

    /// Tries one address after the other, until something accepts.
    private func call(_ addresses: ArraySlice<IPAddress>, _ run: CheckRun, _ request: ProbeRequest?)
    {
        let (timeout, rest) = (Int(run.check.timeout / Duration.millisecond), addresses.dropFirst())
        let address = "\(addresses[addresses.startIndex])"
        // On the instance's machine the same URL may well work: its port is bound to loopback.
        let place = run.check.host == "localhost" ? " at \(address)" : ""
        loop.probe(
            address, port: run.check.port, request: request,
            timeoutMilliseconds: timeout
        ) { [self] outcome in
            switch outcome {
            case .open: finish(run, .connected)
            case .status(let code): finish(run, .status(code))
            case .broken(let reason): finish(run, .failed("fails: \(reason)"))
            case _ where !rest.isEmpty: call(rest, run, request)
            case .refused: finish(run, .failed("refuses connections\(place)"))
            case .timedOut:
                finish(
                    run,
                    .silent("does not answer within \(DurationText.text(milliseconds: timeout))"))
            case .unreachable(let reason): finish(run, .silent("is not reached: \(reason)"))
            case .notTried(let reason): finish(run, .skipped(reason))
            }
        }
    }

    private func finish(_ run: CheckRun, _ result: CheckRun.Result) {
        results.append(.checked(run.id, result))
    }
}
