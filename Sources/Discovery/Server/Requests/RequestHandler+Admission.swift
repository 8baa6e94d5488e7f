internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire

/// Decides whether the sender of a request may send it.
extension RequestHandler {
    /// Throws if a browser sends this write for a web page that is not the dashboard.
    func refusePages(_ request: borrowing Request) throws(Rejection) {
        let isAdmin = request.listener == context.adminListener
        guard let rejection = WebPages.rejection(ofWrite: request, isAdmin: isAdmin) else { return }
        context.audit.noteWebPage(request)
        throw rejection
    }

    /// Throws if the caller may not send the input that was just read. Then the input and its bytes
    /// are removed from the turn.
    func admit(
        _ request: borrowing Request, since byteCount: Int
    ) throws(Rejection) {
        guard let last = turn.batch.inputs.indices.last else { return }
        do throws(Rejection) {
            switch Requirement(of: turn.batch.inputs[last], in: turn.batch) {
            case .nothing: return
            case .node:
                if isNode(request) { return }
                context.audit.noteRefusal(
                    "another node refused: \(request.remoteAddress) has neither this node's "
                        + "cluster.token nor an address in its cluster.allow", .refusedWrites,
                    from: request.source)
                throw PeerGuard.rejection
            case .writing(let instance):
                guard let principal = principal(of: request) else { return }
                if principal.mayWrite(instance.packed) || isKnownNode(request) { return }
                let app = AppKey(packed: Array(instance.packed[instance.application.range]))
                let rejection = context.rights.refuse(principal, .write, app, to: request)
                if let rejection { throw rejection }
            case .draining(let app):
                if mayDrain(app, request) { return }
                context.audit.noteRefusal(
                    "a drain refused: \(callerName(request)) may not drain or undrain "
                        + "\(app?.fullName ?? "nodes") (from \(request.remoteAddress))",
                    .refusedWrites, from: request.source)
                throw PeerGuard.operatorRejection
            case .reading(let apps): try admitReader(request, of: apps)
            case .readingAll:
                guard let principal = limitedReader(request) else { return }
                let rejection = context.rights.refuse(principal, .read, nil, to: request)
                if let rejection { throw rejection }
            }
        } catch {
            turn.batch.inputs.removeLast()
            turn.batch.bytes.removeLast(turn.batch.bytes.count - byteCount)
            throw error
        }
    }

    /// Throws if the caller may not read the apps. But a `polls` goes on as long as the caller may
    /// read one of its apps. Otherwise one name would cost a client the news of all others.
    private func admitReader(
        _ request: borrowing Request, of apps: [AppKey]
    ) throws(Rejection) {
        guard let principal = limitedReader(request) else { return }
        let hidden = apps.indices.filter { !principal.mayRead(apps[$0]) }
        var rejection: Rejection?
        for index in hidden.prefix(Self.namedMax) {
            rejection = context.rights.refuse(principal, .read, apps[index], to: request)
        }
        guard let rejection else { return }
        guard case .polled(_, let poll)? = turn.batch.inputs.last, hidden.count < apps.count
        else { throw rejection }
        for index in hidden { hide(app: poll.first + index) }
    }

    /// How many apps of one request the log names. A request may ask for hundreds.
    private static let namedMax = 8

    /// The caller, if there are apps that it may not read.
    private func limitedReader(_ request: borrowing Request) -> Principals.Principal? {
        guard context.rights.hidesApps, !isKnownNode(request),
            let principal = principal(of: request), principal.read != nil
        else { return nil }
        return principal
    }

    /// Replaces the env of the app by an empty one, where nothing can be registered. So the answer
    /// lists the app as missing, and the client keeps the list that it has.
    private func hide(app index: Int) {
        removeEnv(ofApp: index)
        // With its old timestamp the client would be told an empty list.
        turn.batch.askedApps[index].latest = 0
    }

    private func removeEnv(ofApp index: Int) {
        let key = AppKey(packed: Array(turn.batch.bytes[turn.batch.askedApps[index].app.range]))
        guard let app = AppKey(env: [], appid: Array(key.packed[key.appid.range])) else { return }
        turn.batch.askedApps[index].app = ByteRange(
            start: turn.batch.bytes.count, count: app.packed.count)
        turn.batch.bytes += app.packed
    }

    /// Go clients replace the addresses of their nodes by those that `infra.discovery` has. A token
    /// in the addresses, `x:TOKEN@host:port`, would be lost. So these clients get the nodes without
    /// addresses, and keep their own.
    func hideNodeAddresses(_ request: borrowing Request, of poll: Poll) {
        for index in poll.first..<poll.first + poll.count
        where asksForNodes(index) && Token.isPassword(of: request) {
            removeEnv(ofApp: index)
        }
    }

    private func asksForNodes(_ index: Int) -> Bool {
        let (bytes, app) = (turn.batch.bytes, turn.batch.askedApps[index].app)
        return Node.isNodesApp(bytes.span.extracting(app.range))
    }

    /// Whether the caller has shown that it is a node. False where no token or address is
    /// configured, because nobody can show it then.
    func isKnownNode(_ request: borrowing Request) -> Bool {
        !peers.isOpen && isNode(request)
    }

    private func isNode(_ request: borrowing Request) -> Bool {
        let remote = request.remoteAddress
        return request.withHeader(PeerGuard.header) {
            peers.admits(remote: remote, token: $0)
        }
    }

    /// Notes which client writes, for those who ask later why an instance is there or gone.
    func noteAuthor(_ request: borrowing Request) {
        let author = Array(request.remoteAddress.utf8)
        let last = turn.batch.inputs.count - 1
        switch turn.batch.inputs.last {
        case .registered(let id, var registration)? where registration.sender.isClient:
            registration.author = author
            turn.batch.inputs[last] = .registered(id, registration)
        case .cancelled(let id, var cancellation)? where cancellation.sender.isClient:
            cancellation.author = author
            turn.batch.inputs[last] = .cancelled(id, cancellation)
        case .set(let id, var setting)? where setting.sender.isClient:
            setting.author = author
            turn.batch.inputs[last] = .set(id, setting)
            audit(setting, request)
        case .set(_, let setting)? where !isKnownNode(request):
            // Anybody can claim to pass on the `set` of another node.
            audit(setting, request)
        case .drained(let id, var drain)?:
            drain.author = author
            turn.batch.inputs[last] = .drained(id, drain)
            audit(drain, request)
        default: break
        }
    }

    /// A `set` with more hosts takes several lines, so the limit of lines also limits the bytes.
    private static let hostsPerLine = 20

    /// Metadata is left out, because it may hold secrets.
    private func audit(_ setting: SetRequest, _ request: borrowing Request) {
        guard context.audit.isOn, let key = setting.changes.first?.key else { return }
        func field(_ range: ByteRange) -> String { text(Array(key.packed[range.range])) }
        for first in stride(from: 0, to: setting.changes.count, by: Self.hostsPerLine) {
            let changes = setting.changes[first...].prefix(Self.hostsPerLine)
            func list(_ item: (SetRequest.Change) -> String) -> String {
                changes.map(item).joined(separator: ",")
            }
            let fields = [
                "app": "\(field(key.env))/\(field(key.appid))", "zone": field(key.zone),
                "hosts": "\(setting.changes.count)",
                "hostname": list { text(Array($0.key.packed[$0.key.hostname.range])) },
                "status": list { $0.status.map { "\($0.rawValue)" } ?? "unchanged" },
                "metadata": list { $0.metadata == .unchanged ? "unchanged" : "changed" },
                "from": request.remoteAddress, "principal": callerName(request),
            ]
            pendingAudit.add(
                .init(
                    message: "set", fields: fields, topic: first == 0 ? .sets : .moreHosts,
                    source: request.source), for: request.ticket)
        }
    }

    private func audit(_ drain: DrainRequest, _ request: borrowing Request) {
        let fields = [
            "app": "\(text(drain.env))/\(text(drain.appid))", "zone": text(drain.zone),
            "hostname": text(drain.hostname), "reason": text(drain.reason),
            "from": request.remoteAddress, "principal": callerName(request),
        ]
        let message = drain.length == nil ? "undrain" : "drain"
        pendingAudit.add(
            .init(message: message, fields: fields, topic: .drains, source: request.source),
            for: request.ticket)
    }

    /// The caller as the audit log names it.
    private func callerName(_ request: borrowing Request) -> String {
        if isKnownNode(request) { return "a node or its operator" }
        return principal(of: request)?.name ?? "others"
    }

    private func mayDrain(_ app: AppKey?, _ request: borrowing Request) -> Bool {
        // The admin port passes drains on only if `dashboard.actions` is set.
        if request.listener == context.adminListener { return true }
        let remote = request.remoteAddress
        let isOperator = request.withHeader(PeerGuard.header) {
            peers.admitsOperator(remote: remote, token: $0)
        }
        if isOperator { return true }
        // The right to write an app includes the right to drain its instances.
        guard context.rights.isEnforced, let app else { return false }
        return principal(of: request)?.mayWrite(app.packed) ?? false
    }

    /// nil if every client may do everything.
    private func principal(of request: borrowing Request) -> Principals.Principal? {
        guard let principals = context.rights.principals else { return nil }
        return callers.principal(
            of: request, among: principals, at: Int(loop.wallNanoseconds / 1_000_000_000))
    }

    private func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}
