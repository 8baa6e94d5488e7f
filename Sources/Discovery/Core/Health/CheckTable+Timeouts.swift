/// What consumers see of a time-out. The instance is out, or has a warning while its app fails
/// open. After `remove_after` it is unlisted. Any answer brings it back.
extension CheckTable {
    /// Shows the time-out with the latest reason. `statuses`: those of the agreement's round.
    mutating func show(
        _ listing: Timeout.Listing, began: Instant, isOfMass: Bool,
        by agreement: Suspicion.Agreement, _ statuses: [CheckStatus], of index: Int,
        in step: inout Step
    ) {
        let entry = self[index]
        let state: Health.State = listing == .out ? .critical : .warning
        let same = entry.timeout.flatMap { $0.health.state == state ? $0 : nil }
        var health = Health(
            state, reason: listing == .out ? agreement.reason : agreement.reason.failingOpen,
            observer: Array(agreement.node.utf8), since: same?.health.since ?? step.version)
        health.setResults(
            entry.checks.enumerated().map { position, check in
                if position == agreement.check { return CheckResult(state, health.reason) }
                switch position < statuses.count ? statuses[position] : .pending {
                case .timedOut: return CheckResult(state, .timedOut(check))
                case .pending, .unable: return same?.health.result(of: position) ?? .passing
                case .passing, .failing: return .passing
                }
            })
        var firstOut = entry.timeout?.firstOut
        if listing == .out {
            firstOut = firstOut ?? agreement.outSince ?? step.now
        } else if !Timeout.isSettled(outSince: firstOut, at: step.now) {
            firstOut = nil
        }
        let timeout = Timeout(
            health: health, check: agreement.check, listing: listing, began: began,
            firstOut: firstOut, isOfMass: isOfMass,
            unlistedAddress: same?.unlistedAddress)
        if same?.health == health { return update(index) { $0.timeout = timeout } }
        set(timeout, of: index, in: &step)
    }

    mutating func set(_ timeout: Timeout?, of index: Int, in step: inout Step) {
        show(index, in: &step) { $0.timeout = timeout }
    }

    /// Takes what the nodes find together at the port of an overdue instance.
    mutating func takePortStatus(_ status: CheckStatus, of index: Int, in step: inout Step) {
        if status == .failing { return noteRefusal(of: self[index]) }
        guard status == .passing || status == .unable, status != self[index].port?.status else {
            return
        }
        show(index, in: &step) { $0.port?.status = status }
    }

    /// Takes over the time-out that another node has found, or this node before its restart.
    mutating func adopt(_ report: TimeoutReport, for index: Int, in step: inout Step) {
        let entry = self[index]
        guard entry.timeout == nil, entry.canTimeOut, entry.checks.indices.contains(report.check),
            report.health.state == .critical
        else { return }
        let since = step.now - min(max(.zero, report.age), Timeout.ageMax)
        show(index, in: &step) {
            $0.timeout = Timeout(
                health: report.health, check: report.check, listing: .out, began: since,
                firstOut: since, isOfMass: report.isOfMassTimeout)
        }
        unlistIfDue(index, in: &step)
    }

    mutating func unlistIfDue(_ index: Int, in step: inout Step) {
        let entry = self[index]
        guard entry.unlistingDue ?? .max <= step.now else { return }
        let endpoint = endpoint(of: entry.key, entry.firstAddress, entry.source)
        show(index, in: &step) { $0.timeout?.unlistedAddress = endpoint }
        step.log(.unlisted(entry.key))
    }

    /// A new process has all of `remove_after` to come up.
    mutating func restartTimeout(of index: Int, in step: inout Step) {
        guard self[index].isOut else { return }
        let now = step.moment
        show(index, in: &step) {
            $0.timeout?.firstOut = now.monotonic
            $0.timeout?.health.since = RecordVersion(at: now.wall)
            $0.timeout?.unlistedAddress = nil
        }
    }

    /// The unlisted instance whose address a client has given to the new instance at `slot`. A
    /// registration from the same machine counts. So does a registration of the same app, if the
    /// new instance would answer the probes of the unlisted instance.
    func predecessor(
        of slot: Slot, from source: Source, _ registry: Registry, isolatesApps: Bool
    ) -> Int? {
        func endpoint(of instance: Instance, _ source: Source) -> UInt64 {
            self.endpoint(of: instance.key, instance.content.addresses.first ?? [], source)
        }
        let taken = endpoint(of: registry[slot], source)
        guard case let indices = indices(unlistedAddress: taken), indices.count == 1 else {
            return nil
        }
        let entry = self[indices[0]]
        let app = registry.app(of: entry.slot)
        let isProbed = entry.timeout.map { entry.checks[$0.check].kind != .ttl } == true
        let isSameApp = app == registry.app(of: slot)
        let isSameMachine = source.isKnown && source == entry.source
        guard isSameApp ? isProbed || isSameMachine : isSameMachine && !isolatesApps else {
            return nil
        }
        // An address that several replicas share is a gateway's.
        let isShared = registry.apps[Int(app)].zones.flatMap(\.members).contains {
            let source = self.entry(of: $0.slot)?.source ?? .unknown
            return $0.slot != slot && endpoint(of: $0.instance, source) == taken
        }
        return isShared ? nil : indices[0]
    }

    /// The hash of zone, machine and port.
    private func endpoint(of key: InstanceKey, _ address: [UInt8], _ source: Source) -> UInt64 {
        let parts = URLParts(address)
        // Instances without a port have no address in common.
        let host = parts.map { Array($0.host) } ?? key.packed
        let zone = hash.wide(key.packed.span.extracting(key.zone.range))
        return ByteHash.join(zone &+ UInt64(parts?.port ?? 0), source.machine(host, hash))
    }
}
