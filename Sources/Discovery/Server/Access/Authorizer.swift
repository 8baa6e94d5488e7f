internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Decides whether a caller may ask for an operation. Refusals go to the audit log.
struct Authorizer {
    var peers: PeerGuard
    let rights: Rights
    let audit: AuditLog

    /// How many apps of one request the log names. A request may ask for hundreds.
    private static let namedMax = 8

    /// False if every caller has the right. Most requests then need no authentication.
    func isChecked(_ right: Policy.Right) -> Bool {
        switch right {
        case .nothing: false
        case .node, .writeApps, .drain: true
        case .readOwnCatalog, .readEvents, .readConsumers: rights.isOn
        case .readApps, .readCatalog, .readAll: rights.deniesApps
        }
    }

    /// The one decision for requests, streams and messages. Throws if the caller lacks the right to
    /// the operation. Where a read may go on without some apps, hides them: in the batch, or behind
    /// the encoder.
    func authorize(
        _ operation: Operation, for caller: @autoclosure () -> Caller, in batch: inout Batch,
        encoder: inout AnyEncoder
    ) throws(Rejection) {
        let right = Policy(of: operation).right
        guard isChecked(right) else { return }
        let caller = caller()
        if caller.isViewer {
            return try authorizeViewer(caller, operation.apps(in: batch), right, &encoder)
        }
        // A filtered catalog would look like an empty registry.
        if caller.hasUnknownToken, rights.isEnforced {
            let isWrite = right == .writeApps
            for app in isWrite ? operation.apps(in: batch) : [] {
                rights.refusedWrites.note(app, at: Clocks.now.monotonic)
            }
            audit.noteRefusal(
                "a \(isWrite ? "write" : "read") refused: the token is unknown or has expired "
                    + "(from \(caller.address))", isWrite ? .refusedWrites : .refusedReads,
                from: caller.source)
            throw Rejection("ACL not found", refusal: .forbidden)
        }
        switch right {
        case .nothing: break
        case .node: try requireNode(caller)
        case .writeApps:
            // An operator may remove a dead node. A living node registers again.
            if operation.kind == .cancel, caller.isOperator,
                operation.apps(in: batch).contains(where: { Node.isNodesApp($0.packed.span) })
            {
                return
            }
            for app in operation.apps(in: batch) { try authorizeWrite(to: app, caller) }
            if caller.restricted != nil { try authorizeAliases(of: operation, caller) }
        case .drain: try authorizeDrain(operation.kind, of: operation.apps(in: batch).first, caller)
        case .readApps: try authorizeRead(operation, caller, &batch)
        case .readEvents:
            try authorizeRead(operation, caller, &batch)
            guard rights.isEnforced, let principal = caller.restricted else { return }
            encoder = AnyEncoder(ReportFilter(encoder: encoder, for: principal))
        case .readConsumers:
            guard let principal = caller.restricted, let app = operation.apps(in: batch).first
            else { return }
            if !principal.isOperator, !principal.mayWrite(app.packed),
                let rejection = rights.refuse(principal, .listConsumers, app, to: caller)
            {
                throw rejection
            }
            guard rights.isEnforced else { return }
            encoder = AnyEncoder(ReportFilter(encoder: encoder, for: principal))
        case .readCatalog, .readOwnCatalog:
            let readable =
                right == .readCatalog ? caller.restricted?.readable : caller.restricted?.write
            guard rights.isEnforced, let readable else { return }
            encoder = AnyEncoder(CatalogFilter(encoder: encoder, readable: readable))
        case .readAll:
            guard let principal = caller.restricted, principal.read != nil else { return }
            if let rejection = rights.refuse(principal, .read, nil, to: caller) { throw rejection }
        }
    }

    /// A viewer only looks, and only at the apps that it may read, also in the mode `report`.
    private func authorizeViewer(
        _ caller: Caller, _ apps: [AppKey], _ right: Policy.Right, _ encoder: inout AnyEncoder
    ) throws(Rejection) {
        guard let viewer = caller.principal,
            [.readCatalog, .readEvents, .readConsumers].contains(right)
        else {
            let text = "only operators may act in the dashboard, and \(caller.name) is no operator"
            audit.noteRefusal(
                "a write refused: \(text) (from \(caller.address))", .refusedWrites,
                from: caller.source)
            throw Rejection(text, refusal: .forbidden)
        }
        if let denied = apps.first(where: { !viewer.mayRead($0) }) {
            throw Rejection("\(viewer.name) may not read \(denied.fullName)", refusal: .forbidden)
        }
        if right != .readCatalog {
            encoder = AnyEncoder(ReportFilter(encoder: encoder, for: viewer, isViewer: true))
        } else if let readable = viewer.readable {
            encoder = AnyEncoder(CatalogFilter(encoder: encoder, readable: readable))
        }
    }

    /// Looks among the caller's own apps, so that nobody can take over another team's ID, or find a
    /// denied app. Throws for an anonymous write to an ID that only other apps have: a caller that
    /// has left out its token would otherwise take its instance for gone.
    func lookUp(_ lookup: Lookup, for caller: Caller?, _ policy: Policy, in queue: NodeQueue)
        throws(Rejection) -> LookupResult
    {
        let (isRead, isFree) = (policy.access == .read, policy.right == .nothing)
        let isRenewal = isFree && !isRead
        guard let caller, let principal = caller.restricted, rights.isEnforced else {
            return queue.look { $0.lookUp(lookup, isForRenewal: isRenewal) { _ in true } }
        }
        if case .host(let app, _, _, _) = lookup, !isRead, !isFree {
            try authorizeWrite(to: app, caller)
        }
        var own = queue.look {
            $0.lookUp(lookup, isForRenewal: isRenewal) {
                isRead ? principal.mayRead($0) : principal.mayWrite($0.packed)
            }
        }
        if case .machine(_, let env) = lookup, !isRead {
            own.scopes = principal.write.compactMap { $0.scope(in: env) }
            if own.scopes.isEmpty { throw Rejection("Permission denied", refusal: .forbidden) }
        }
        guard case .id(let query) = lookup, !isRead else { return own }
        own.scopes = principal.write.compactMap { $0.scope(in: query.env) }
        let isMissing = own.app == nil && !own.isAmbiguous
        switch query.purpose {
        case .heartbeat where isMissing || principal.isAnonymous:
            own.add(namesakes: queue.look { $0.namesakes(of: query) })
        case .deregister, .update, .removeCheck, .other:
            guard isMissing, principal.isAnonymous,
                let app = queue.look({ $0.lookUp(lookup) { _ in true } }).app,
                rights.refuse(principal, .write, app, to: caller) != nil
            else { break }
            throw Rejection("Permission denied", refusal: .forbidden)
        case .register, .heartbeat: break
        }
        return own
    }

    private func requireNode(_ caller: Caller) throws(Rejection) {
        if peers.mayReplicate(caller) { return }
        let objection = peers.objection(to: caller)
        audit.refusedSenders.note(caller.address, at: Clocks.now.monotonic)
        audit.noteRefusal("another node refused: \(objection)", .refusedWrites, from: caller.source)
        throw Rejection(
            "only nodes of the cluster may send this, and \(objection)", refusal: .forbidden)
    }

    /// Only nodes write to `infra.discovery`, in any env, because clients and nodes call the
    /// addresses that they find there.
    private func authorizeWrite(to app: AppKey, _ caller: Caller) throws(Rejection) {
        let key = app.packed
        if Node.isNodesApp(key.span) { return try requireNode(caller) }
        guard let principal = caller.restricted, !principal.mayWrite(key) else { return }
        if let rejection = rights.refuse(principal, .write, app, to: caller) { throw rejection }
    }

    /// Clients look for an instance under its aliases too, so those need the same right as apps.
    private func authorizeAliases(of operation: Operation, _ caller: Caller) throws(Rejection) {
        var written: [(app: AppKey, metadata: [InstanceContent.Entry])] = []
        if case .register(let registration) = operation, registration.content.hasReservedKey {
            written = [(registration.key.app, registration.content.unpacked.metadata)]
        } else if case .set(let setting) = operation {
            for change in setting.changes {
                guard case .merged(let entries) = change.metadata else { continue }
                written.append((change.key.app, entries))
            }
        }
        for (app, metadata) in written {
            for alias in Protocols.aliases(in: metadata, of: app) {
                let name = Array(alias.utf8.prefix(KeyField.bytesMax))
                guard let other = AppKey(env: Array(app.packed[app.env.range]), appid: name)
                else { continue }
                try authorizeWrite(to: other, caller)
            }
        }
    }

    /// For the response to a heartbeat of a caller that may not read the instance.
    static func hidingInstance(_ encoder: AnyEncoder) -> AnyEncoder {
        AnyEncoder(RenewalFilter(encoder: encoder))
    }

    /// The right to write an app includes the right to drain its instances and to schedule it. No
    /// right covers nodes, or a traffic rule for many apps.
    private func authorizeDrain(_ kind: Operation.Kind, of named: AppKey?, _ caller: Caller)
        throws(Rejection)
    {
        // A file without operators keeps the dashboard as it was before they had names.
        let needsName = caller.isAdmin && rights.namesOperators
        if needsName ? caller.operatorName != nil : caller.isOperator { return }
        let app = named.flatMap {
            $0.packed[$0.appid.range].elementsEqual(Node.nodesAppID) ? nil : $0
        }
        if rights.isEnforced, let app, caller.principal?.mayWrite(app.packed) == true { return }
        let text =
            kind == .drain
            ? "a drain refused: \(caller.name) may not drain or undrain \(app?.fullName ?? "nodes")"
            : "an order refused: \(caller.name) may not steer \(app?.fullName ?? "many apps")"
        audit.noteRefusal("\(text) (from \(caller.address))", .refusedWrites, from: caller.source)
        let rule =
            app.map { "steer the traffic of \($0.fullName)" }
            ?? "evacuate, or steer many apps at once"
        let hasTeam = rights.isEnforced && app != nil
        let allowed =
            "only operators \(hasTeam ? "and the app's team " : "")may "
            + (kind == .drain ? "drain instances" : rule)
        let cause =
            if !rights.isEnforced {
                caller.hasToken ? ", and the token that was sent is not that of an operator" : ""
            } else if caller.isTokenIgnored {
                ", and the token that was sent is unknown"
            } else if let principal = caller.principal {
                ", and \(principal.name) lacks that right"
            } else { "" }
        let team = hasTeam ? "the team's token, or " : ""
        let remedy =
            needsName
            ? "give \(team)the token of a principal with operator = true"
            : "send \(team)\(peers.operatorAdvice)"
        throw Rejection("\(allowed)\(cause): \(remedy)", refusal: .forbidden)
    }

    /// A wait goes on as long as the caller may read one of its apps. Otherwise one name would cost
    /// a client the changes of all others.
    private func authorizeRead(_ operation: Operation, _ caller: Caller, _ batch: inout Batch)
        throws(Rejection)
    {
        guard let principal = caller.restricted, principal.read != nil else { return }
        let apps = operation.apps(in: batch)
        let denied = apps.indices.filter { !principal.mayRead(apps[$0]) }
        var rejection: Rejection?
        for index in denied.prefix(Self.namedMax) {
            rejection = rights.refuse(principal, .read, apps[index], to: caller)
        }
        guard let rejection else { return }
        guard case .query(let query) = operation, case .apps(let asked, _) = query.scope,
            query.wait != nil, denied.count < apps.count
        else { throw rejection }
        for index in denied { batch.askedApps[asked.lowerBound + index].isDenied = true }
    }
}

extension LookupResult {
    /// A renewal needs no right, so a machine keeps its services alive without a token. Which app
    /// it means cannot be known then, and no team's service may catch the heartbeats of another.
    fileprivate mutating func add(namesakes all: [Instance]) {
        if instance == nil, !isAmbiguous, let first = all.first {
            (instance, app, isWritable) = (first, first.key.app, false)
        }
        namesakes = all.filter { $0.key.app != app }
    }
}

/// Tells an encoder only that an instance is renewed.
private struct RenewalFilter: ResponseEncoder {
    let encoder: AnyEncoder

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .renewed = outcome else { return try encoder.base.encode(outcome, into: &body) }
        return try encoder.base.encode(.done(), into: &body)
    }
}

/// Shows an encoder only the readable apps. Callers with equal ACLs share responses.
private struct CatalogFilter: ResponseEncoder {
    let encoder: AnyEncoder
    let readable: [AppPattern]

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        var (outcome, base) = (outcome, encoder.base)
        if case .catalog(let view) = outcome {
            if let reporter = base as? any TruncationReporter {
                base = reporter.reporting(denied: view.filter { !readable.allowsReading($0) })
            }
            outcome = .catalog(view.filter(for: readable.hashValue, readable.allowsReading))
        } else if case .status(var facts) = outcome {
            facts.limit { [readable] in readable.allowsReading($0) }
            outcome = .status(facts)
        }
        return try base.encode(outcome, into: &body)
    }
}
