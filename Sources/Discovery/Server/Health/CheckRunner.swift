internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// Carries out the node's network checks, which Core bounds in number and rate. Used on the
/// first loop's thread only.
final class CheckRunner {
    /// A run on its way.
    private struct Flight {
        let run: CheckRun
        var hop: CheckHop
        /// The end of the time-out, monotonic; nil until the first request has been answered.
        var deadline: UInt64?
    }

    let names: NameCache
    private unowned let loop: EventLoop
    private let policy: ProbePolicy
    /// By whether they verify. Made at first use, because reading the system's takes a while.
    private var authorities: [Bool: TrustedCAs] = [:]
    private var budget = RedirectBudget()
    /// Until the next turn takes them.
    private var results: [Input] = []

    /// Further addresses of a name are not tried.
    static let addressesMax = 3
    /// How long the first request waits for its name, while it holds a place among the runs.
    /// Enough for a resolver whose first two name servers are down.
    static let nameSeconds = 15

    init(loop: EventLoop, policy: ProbePolicy) {
        (self.loop, self.policy) = (loop, policy)
        names = NameCache(loop: loop)
    }

    var hasResults: Bool { !results.isEmpty }

    func takeResults() -> [Input] {
        results.isEmpty ? [] : exchange(&results, with: []) + [.spareFiles(loop.spareFiles)]
    }

    func start(_ run: CheckRun) {
        guard let hop = CheckHop(run.check, headers: run.headers) else {
            return results.append(.checked(run.id, .skipped("its body has not reached this node")))
        }
        locate(Flight(run: run, hop: hop))
    }

    private func locate(_ flight: Flight) {
        let check = flight.hop.check
        if let address = policy.address(of: check, source: flight.run.source) {
            return admit(flight, at: [address])
        }
        // Without a source, the name would mean this node's machine.
        if check.host == "localhost" {
            let obstacle = "this node does not know where the registration came from"
            return finish(flight, flight.hop.result(barredBy: obstacle))
        }
        let registrant = flight.run.registrant
        let party: LookupParty =
            flight.hop.count == 0 ? .checks(registrant) : .redirects(registrant)
        let ticket = names.resolve(check.host, for: party) { [self] found in
            switch found {
            case .success([]): finish(flight, .timedOut("is not reached: the name has no address"))
            case .success(let addresses): admit(flight, at: addresses)
            case .failure(let failure): finish(flight, unresolved: "\(failure)")
            }
        }
        guard let ticket else { return }
        let patience = UInt64(Self.nameSeconds) * 1_000_000_000
        loop.at(flight.deadline ?? loop.monotonicNanoseconds + patience) { [self] in
            if names.cancel(ticket) {
                finish(flight, unresolved: "the name is not resolved in time")
            }
        }
    }

    /// The service's own name has resolved before, so its failure is the node's passing trouble.
    /// Another one may be unknown here for good.
    private func finish(_ flight: Flight, unresolved reason: String) {
        let isOwn = flight.hop.check.host == flight.run.check.host
        finish(flight, isOwn ? .skipped(reason) : flight.hop.result(barredBy: reason))
    }

    /// The addresses that are judged are those that are called: nothing resolves the name again.
    private func admit(_ flight: Flight, at addresses: [IPAddress]) {
        let check = flight.hop.check
        let objections = addresses.map {
            policy.objection(to: $0, of: check, source: flight.run.source)
        }
        let allowed = zip(addresses, objections).filter { $1 == nil }.map(\.0)
        guard let first = allowed.first else {
            let objection = objections.compactMap(\.self).first
            return finish(flight, flight.hop.result(barredBy: objection ?? "it has no address"))
        }
        if flight.hop.count > 0,
            !budget.admits(
                "\(first) \(check.port)", for: flight.run.registrant, overTLS: check.usesTLS,
                at: loop.monotonicNanoseconds)
        {
            return finish(flight, .skipped("the node follows too many redirects a second"))
        }
        do throws(TLSProblem) {
            call(allowed.prefix(Self.addressesMax), flight, try tls(of: check))
        } catch {
            finish(flight, .skipped("the node cannot set up TLS"))
        }
    }

    private func tls(of check: Check) throws(TLSProblem) -> ProbeTLS? {
        guard check.usesTLS else { return nil }
        let verifies = check.verifiesCertificate
        if authorities[verifies] == nil {
            authorities[verifies] = verifies ? try TrustedCAs(file: nil) : try .anyone()
        }
        return authorities[verifies].map { ($0, check.serverName ?? check.writtenHost) }
    }

    /// Tries one address after the other, until something accepts. Each address of the first
    /// request has the whole time-out, and redirects have what that request has left of it.
    private func call(_ addresses: ArraySlice<IPAddress>, _ flight: Flight, _ tls: ProbeTLS?) {
        let (check, rest, now) = (
            flight.hop.check, addresses.dropFirst(), loop.monotonicNanoseconds
        )
        let deadline = flight.deadline ?? now + UInt64(check.timeout.nanoseconds)
        let address = "\(addresses[addresses.startIndex])"
        // On the instance's machine the same URL may well work: its port is bound to loopback.
        let place = check.host == "localhost" ? " at \(address)" : ""
        loop.probe(
            address, port: check.port, request: flight.hop.request, tls: tls,
            timeoutMilliseconds: Int((max(deadline, now) - now) / 1_000_000),
            borrowsFile: flight.run.borrowsFile
        ) { [self] outcome in
            switch outcome {
            case .open: finish(flight, .connected)
            case .status(let code, let location) where (300..<400).contains(code):
                follow(code, to: location, flight, until: deadline)
            case .status(let code, _): finish(flight, .status(code))
            case .message(let message): finish(flight, GRPCHealth.result(of: message))
            case .callFailed(let status): finish(flight, GRPCHealth.result(ofStatus: status))
            case .broken(let reason): finish(flight, .failed("fails: \(reason)"))
            case .interrupted: finish(flight, .interrupted)
            case _ where !rest.isEmpty && (outcome != .timedOut || flight.deadline == nil):
                call(rest, flight, tls)
            case .refused: finish(flight, .failed("refuses connections\(place)"))
            case .timedOut:
                let time = DurationText.text(
                    milliseconds: Int(check.timeout / TimeSpan.millisecond))
                finish(flight, .timedOut("does not answer within \(time)"))
            case .unreachable(let reason): finish(flight, .timedOut("is not reached: \(reason)"))
            case .notTried(let reason): finish(flight, .skipped(reason))
            }
        }
    }

    private func follow(_ status: Int, to location: [UInt8]?, _ flight: Flight, until end: UInt64) {
        do throws(CheckHop.DeadEnd) {
            let hop = try flight.hop.following(status, to: location)
            locate(Flight(run: flight.run, hop: hop, deadline: end))
        } catch {
            let text = "answers \(status)\(error.text)"
            let isLenient = flight.run.check.redirects == .lenient
            finish(flight, isLenient ? .inconclusive(text) : .failed(text))
        }
    }

    private func finish(_ flight: Flight, _ result: CheckRun.Result) {
        results.append(.checked(flight.run.id, flight.hop.finalResult(from: result)))
    }
}
