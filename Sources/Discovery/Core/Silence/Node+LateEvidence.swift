/// Evidence that has waited for a healing may be outdated, so it moves no traffic until a new run
/// agrees. If one disagrees, its node reports better evidence, which takes the place.
extension Node {
    /// `statements`: this node's own, and those of the panel. `isComplete`: none is missing.
    mutating func confirmEvidence(
        of index: Int, _ statements: [Suspicion.Statement], isComplete: Bool, at now: Moment
    ) {
        let (entry, arrival) = (checks[index], suspicions[index]?.notBefore ?? .min)
        let recent = statements.filter { $0.isRecent(since: arrival) }
        let claim: Finding = entry.latestState == .critical ? .failing : .passing
        switch finding(of: entry, in: recent, at: now.monotonic) {
        case claim: acceptLatest(of: index, at: now)
        case .passing, .failing: break
        case .silent where claim == .passing: break
        // No run can tell. Then the evidence that was reported last counts, whatever its version.
        case .silent, .pending, .unable:
            guard isComplete, recent.count == statements.count,
                now.monotonic > recentSince(index) + Node.reconnectionTime,
                entry.latest?.reported ?? .min >= entry.accepted?.reported ?? .min
            else { return }
            acceptLatest(of: index, at: now)
        }
    }

    /// What the probes say together. Of an instance with only TTLs, nodes of release 1.1 report
    /// silence as evidence, which a heartbeat refutes.
    private func finding(
        of entry: CheckedInstance, in statements: [Suspicion.Statement], at now: Int64
    ) -> Finding {
        let findings = entry.checks.indices.filter { entry.checks[$0].kind != .ttl }.map { check in
            statements.map { $0.testimony[check] }.max() ?? .pending
        }
        if findings.isEmpty {
            let age = leases.silence(of: entry.slot, at: now)
            return entry.checks.allSatisfy { age < $0.interval } ? .passing : .failing
        }
        return [.failing, .silent, .pending, .unable].first(where: findings.contains) ?? .passing
    }
}
