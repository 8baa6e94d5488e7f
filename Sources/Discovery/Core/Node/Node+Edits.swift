/// What commands see of an app, and how they change an instance that another client has registered.
extension Node {
    mutating func examine(_ examination: Examination, in step: borrowing Step) -> Outcome {
        if watches.readiness.isProtected {
            return .refused(.notReady, "this node may lack instances since its start")
        }
        let app = registry.findApp(examination.app.packed.span).map { registry.apps[Int($0)] }
        switch examination {
        case .registered(_, let name):
            let listed = app?.zones.flatMap(\.members).map(\.instance) ?? []
            let all = listed + (app.map { Array($0.unlisted.values) } ?? [])
            return .examined(.instances(name.isEmpty ? all : all.filter { $0.key.isNamed(name) }))
        case .unchecked:
            let unchecked = checks.unchecked(among: app?.zones.flatMap(\.members) ?? [], in: step)
            return .examined(.instances(unchecked))
        case .edit(var edit):
            guard let slot = registry.find(edit.key) else { return .notFound() }
            if let rejection = asEdit(&edit, of: slot) { return rejection }
            var state = state(of: edit, at: step.wall)
            _ = complete(&state, of: edit, at: slot, version: step.version, now: step.now)
            let old = registry[slot]
            return .examined(
                .edit(
                    edit.key, before: .init(content: old.content, status: old.clientStatus),
                    after: .init(content: state.content, status: state.clientStatus)))
        }
    }

    /// Makes the registration keep what an export cannot hold: the headers of checks, the machine
    /// that checks may call, and the instance's health. Returns a rejection if headers would be
    /// lost.
    func asEdit(_ edit: inout Registration, of slot: Slot) -> Outcome? {
        let old = registry[slot]
        var parts = edit.content.unpacked
        // The native API splits addresses at commas, and other protocols do not.
        let comma = [UInt8(ascii: ",")]
        let isInPlace = parts.addrs.joined(separator: comma)
            .elementsEqual(old.content.addresses.joined(separator: comma))
        if isInPlace { parts.addrs = old.content.addresses }
        (edit.isInPlace, edit.keepsExpiredTTL) = (isInPlace, isInPlace)
        // An export has the status that a maintenance or an override gives.
        let isKeptOut =
            parts.metadata.contains { OperatorActions.Kind($0) != nil } && old.actions.keepOut
        if isKeptOut, edit.status == .waiting { edit.status = old.clientStatus }
        edit.content =
            InstanceContent(
                region: parts.region, version: parts.version, addrs: parts.addrs,
                metadata: parts.metadata) ?? edit.content

        let (before, after) = (old.declared.checks, Declarations(edit.content).checks)
        let mapping = CheckRenumbering(from: before, to: after)
        edit.keptChecks = before.indices.compactMap { old in
            mapping.target(of: old).map { (old: old, new: $0) }
        }
        let headers = checks.entries.entry(of: slot)?.headers ?? []
        for (old, new) in edit.keptChecks
        where before[old] != after[new] && headers.contains(where: { $0.check == old }) {
            return .refused(
                .invalid,
                "the check \(before[old].subject) has headers or a body, which a change of the "
                    + "check would drop: register the instance again through Consul's API")
        }
        if isInPlace, after.allSatisfy({ before.contains(where: $0.hasSameTarget) }) {
            edit.basis = old.version
        } else if let channel = edit.channel,
            let local = after.first(where: { $0.host == "localhost" && before.contains($0) }),
            Source(channel, at: own.origin) != checks.source(of: slot)
        {
            return .refused(
                .invalid,
                "the check \(local.subject) would call another machine after this change: make "
                    + "the change on the machine that has registered the instance")
        }
        return nil
    }
}

extension InstanceKey {
    fileprivate func isNamed(_ name: [UInt8]) -> Bool {
        let own = packed.span.extracting(hostname.range)
        return name.holdsSame(as: own.extracting(first: name.count))
            && (own.count == name.count || own[name.count] == UInt8(ascii: "@"))
    }
}
