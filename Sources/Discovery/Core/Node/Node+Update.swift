/// An update: a new status or new metadata for instances that are registered.
extension Node {
    /// All or nothing: looks everything up and makes every new content before it stores anything.
    /// Returns the cost, as the number of bytes that could have been copied meanwhile.
    mutating func set(_ id: RequestID, _ request: SetRequest, in step: inout Step) -> Int {
        step.journal.statistics.sets += 1
        if !request.sender.isClient, step.isTooFarAhead(request.version) {
            step.respond(to: id, .tooFarAhead("set_timestamp"))
            return 0
        }
        var cost = request.changes.count * WorkQueues.bytesPerLookUp
        switch plans(for: request, &cost, in: step) {
        case .refused(let rejection): step.respond(to: id, rejection)
        case .made(let plans):
            if plans.contains(where: \.isLarger),
                let rejection = rejectForMemory(request.changes[0].key.app, in: &step)
            {
                step.respond(to: id, rejection)
                return cost
            }
            // The provider repeats the report of a check.
            let isLasting =
                request.check == nil
                && plans.contains {
                    leases.isPermanent($0.slot) || $0.spec.declared.lifetime == .permanent
                }
            let changed = plans.compactMap { carryOut($0, request, in: &step) }
            if request.sender.isClient {
                let lasting = isLasting ? changed : []
                acknowledge(changed, as: .withdrawal, lasting: lasting, for: id, in: &step)
                // All changes are of one app. A client that reports a check is no operator.
                if request.check == nil, let key = changed.first(where: registry.isAction) {
                    followAction(key, at: step.now)
                }
            } else {
                cluster.replicate(changed, as: .withdrawal, from: request.sender, at: step.now)
                step.respond(to: id, .done())
            }
        }
        return cost
    }

    private enum Plans {
        case made([Plan])
        case refused(Outcome)

        static func invalid(_ message: String) -> Plans { .refused(.refused(.invalid, message)) }
    }

    private mutating func plans(for request: SetRequest, _ cost: inout Int, in step: borrowing Step)
        -> Plans
    {
        var plans: [Plan] = []
        var named: Set<Slot> = []
        for change in request.changes {
            guard let slot = registry.find(change.key) else {
                return .invalid("hostname \(change.hostname) is not registered in this zone")
            }
            if slot == own.slot { return .refused(.ownInstance) }
            guard named.insert(slot).inserted else {
                return .invalid("hostname \(change.hostname) is given twice")
            }
            let old = registry[slot]
            if change.basis ?? old.version != old.version { return .refused(.changedMeanwhile) }
            if Overrides.ignore(change, of: old) { continue }
            // A new version needs a new digest, which is computed from all bytes.
            cost += old.content.packed.count
            if change.metadata != .unchanged {
                cost += old.content.metadataSize.entries * WorkQueues.bytesPerLookUp
            }
            guard cost <= Node.setCostMax else {
                return .invalid(
                    "these hosts have too much metadata for one request: send fewer hosts")
            }
            guard var content = merge(change.metadata, into: old.content) else {
                let (bytes, entries) = (settings.metadataBytesMax, NodeSettings.metadataEntriesMax)
                return .invalid(
                    "metadata may have at most \(bytes) bytes and \(entries) entries, "
                        + "together with what is stored already")
            }
            content = content.withoutDrainMark.withOwnWeight
            if request.sender.isClient, case .merged = change.metadata {
                content = content.followingVersion(after: old.content)
            }
            var state = Record.State(
                content: content, status: change.status ?? old.ownStatus,
                registered: old.registered, upSince: old.upSince)
            let version = step.nextVersion(after: old.version)
            if request.sender.isClient, !complete(&state, of: change, at: slot, version: version) {
                return .invalid("metadata leaves no room for operator actions")
            }
            let spec = settings.spec(of: old.key, state)
            if request.sender.isClient,
                let rejection = checks.rejection(
                    of: spec.declared, after: old.declared, from: checks.source(of: slot))
            {
                return .refused(rejection)
            }
            plans.append(
                Plan(
                    slot: slot, spec: spec, actionVersions: state.actionVersions,
                    keys: change.metadata.keys(changedIn: old.content),
                    hasStatus: change.status != nil, isSetUp: change.status == .up,
                    isLarger: content.packed.count > old.content.packed.count))
        }
        return .made(plans)
    }

    /// The most that one `set` may cost: some 8 ms, in which no other request is served. That is
    /// enough for a thousand instances with 3 KB of metadata in a few entries each.
    static let setCostMax = 4 << 20

    /// Stores the new state of one instance, and returns its key. Returns nil if the update is
    /// relayed, and not newer than what is here.
    private mutating func carryOut(_ plan: Plan, _ request: SetRequest, in step: inout Step)
        -> InstanceKey?
    {
        let (slot, old) = (plan.slot, registry[plan.slot])
        var state = Record.State(
            content: plan.spec.content, status: plan.spec.status, registered: old.registered,
            upSince: plan.isSetUp ? step.wall : old.upSince)
        state.actionVersions = plan.actionVersions
        state.amendment = registry.amendments[slot] ?? Amendment(registerVersion: old.version)
        state.amendment?.add(keys: plan.keys, hasStatus: plan.hasStatus)
        state.source = source(of: slot).bytes
        state.checkHeaders = checks.entries.headers(of: slot, keptIn: plan.spec.declared.checks)
        var record = Record(
            key: old.key, version: step.nextVersion(after: old.version), kind: .instance(state),
            age: Record.noHeartbeat)
        if !request.sender.isClient, request.version > .zero {
            record.version = request.version
            guard case .taken = merge(record, in: &step) else { return nil }
            overruleBilibiliWrite(of: record.key, in: &step)
            // The relaying node keeps its mark, which would overrule a status 2 that was set there.
            if old.isCritical, plan.spec.status == .waiting {
                commit(.reissue(for: .health), to: slot, in: &step)
            }
            return old.key
        }
        record.origin = request.sender.isClient ? own.origin : []
        if !request.sender.isClient {
            _ = complete(&record, &state, at: slot, now: step.now)
        }
        let write = VersionedWrite(
            record: record, state: state, spec: plan.spec, call: LastHeartbeat(in: record))
        replace(slot, by: write, in: &step)
        if let check = request.check { noteHeartbeat(of: slot, check: Int(check), in: &step) }
        return old.key
    }

    /// The new state that an update gives one instance.
    private struct Plan {
        let slot: Slot
        let spec: InstanceSpec
        let actionVersions: ActionVersions?
        let keys: [[UInt8]]
        let hasStatus: Bool
        let isSetUp: Bool
        let isLarger: Bool
    }

    private mutating func merge(
        _ metadata: SetRequest.Metadata, into content: InstanceContent
    ) -> InstanceContent? {
        switch metadata {
        case .unchanged: content
        case .merged(let entries):
            settings.withinLimit(
                content.merging(entries.withoutHealthMark, keepsOld: true))
        case .cleared: content.merging([], keepsOld: false)
        }
    }
}

extension SetRequest.Metadata {
    fileprivate func keys(changedIn content: InstanceContent) -> [[UInt8]] {
        switch self {
        case .unchanged: []
        case .merged(let entries): entries.amendedKeys
        case .cleared:
            content.unpacked.metadata.amendedKeys
        }
    }
}

extension SetRequest.Change {
    fileprivate var hostname: String {
        String(decoding: key.packed[key.hostname.range], as: UTF8.self)
    }
}
