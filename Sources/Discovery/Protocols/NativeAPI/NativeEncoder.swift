internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Writes responses as bilibili nodes do. The bytes of an app are a fragment, so all responses
/// about it share them. Unlike a bilibili node, it ignores `callback`, because JSONP would let any
/// web page read the registry.
struct NativeEncoder: ResponseEncoder {
    let format: ResponseFormat
    /// Go clients replace the addresses of their nodes by those that `infra.discovery` has. A token
    /// in the addresses, `x:TOKEN@host:port`, would be lost. So these clients get the nodes without
    /// addresses, and keep their own. A bilibili node shows the addresses, so such a token does not
    /// work in a cluster that has one.
    var hidesNodeAddresses = false
    /// The Go SDK and kratos before 2.0 share a user agent, but not the shape of a schedule. The
    /// wrong shape makes them discard the whole response, with the apps of other teams.
    var readsEitherShape = false

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch outcome {
        case .apps(let views, let missing):
            for part in ResponseWriter.parts(views, missing: missing, as: format) {
                switch part {
                case .bytes(let bytes): body.bytes += bytes
                case .fragment(let view): try appFragment(of: view).append(of: view, to: &body)
                case .member(let view):
                    try AppFragment.member(style(of: view)).append(of: view, to: &body)
                }
            }
            return ResponseHead(head(for: outcome), lists: Self.statedLists(views, missing))
        case .everything(let view):
            try body.stream { out, spill throws(MemoryShortage) in
                try RegistryWriter.append(view, as: format, to: &out, spill)
            }
        case .consumers(let report, let view?):
            body.lists = BodyCache.of(view.attachment)?.lists
            return try body.respond(from: CallerList.self, .init(), of: view) { list, body in
                ResponseWriter.append(report, among: list.callers, to: &body.bytes)
                return NativeHeads.read
            }
        default: ResponseWriter.append(outcome, as: format, to: &body.bytes)
        }
        return head(for: outcome)
    }

    @inline(__always)
    fileprivate func head(for outcome: Outcome) -> ResponseHead {
        if case let code = format.code(of: outcome), code != 0 { return NativeHeads.failed(code) }
        switch (outcome, format) {
        case (.renewed, _), (.done, _), (.drained, _), (.steered, _): return NativeHeads.written
        case (.apps(let views, _), .fetch), (.apps(let views, _), .balance):
            return NativeHeads.tagged(views[0].latest)
        case (.apps(let views, _), .polls) where views.contains(where: \.dependsOnSDK):
            return NativeHeads.readBySDK
        default: return NativeHeads.read
        }
    }

    private static func statedLists(_ views: [AppView], _ missing: [MissingApp])
        -> [NodeStatement.List]
    {
        var lists: [NodeStatement.List] = []
        lists.reserveCapacity(views.count + missing.count)
        for view in views where view.delta == nil {
            let app = view.app.packed[view.app.appid.range]
            lists.append(
                .init(app: app, version: view.latest, view.instanceCount == 0 ? .empty : .filled))
        }
        for app in missing {
            lists.append(.init(app: app.key.packed[app.key.appid.range], version: 0, .missing))
        }
        return lists
    }

    func fragment(of view: AppView) -> FragmentKey? { appFragment(of: view).key }

    private func appFragment(of view: AppView) -> AppFragment {
        if case .balance(let zone) = format { return .balance(view.decision(for: zone)) }
        return .list(style(of: view))
    }

    private func style(of view: AppView) -> AppFragment.Style {
        var style = AppFragment.Style()
        if format.shape == .array { style.insert(.asArray) }
        if case .deltas = format { style.insert(.withCursor) }
        if !format.isPoll { style.insert(.withRenewals) }
        if format.isPoll, view.isShaped { style.insert(.shaped) }
        if hidesNodeAddresses, case let key = view.app.packed, Node.isNodesApp(key.span) {
            style.insert(.withoutAddresses)
        }
        if readsEitherShape, view.dependsOnSDK { style.insert(.forEitherShape) }
        return style
    }

    /// The same object for all requests, unless the format has a parameter.
    static func shared(for format: ResponseFormat) -> AnyEncoder {
        switch format {
        case .plain: plain
        case .renew: renew
        case .fetch(let shape): shape == .array ? fetch.array : fetch.byZone
        case .fetchs(let shape): shape == .array ? fetchs.array : fetchs.byZone
        case .poll: poll
        case .polls: polls
        case .deltas: deltas
        case .balance, .liveness, .registered, .held: make(format)
        }
    }

    static let blademasterPolls = AnyEncoder(
        NativeEncoder(format: .polls, readsEitherShape: true))

    private static let plain = make(.plain)
    private static let renew = make(.renew)
    private static let fetch = (byZone: make(.fetch(.byZone)), array: make(.fetch(.array)))
    private static let fetchs = (byZone: make(.fetchs(.byZone)), array: make(.fetchs(.array)))
    private static let poll = make(.poll)
    private static let polls = make(.polls)
    private static let deltas = make(.deltas)

    private static func make(_ format: ResponseFormat) -> AnyEncoder {
        AnyEncoder(NativeEncoder(format: format))
    }
}

extension AppView {
    /// Whether the Go SDK and kratos before 2.0 get the schedule in another shape than others do.
    fileprivate var dependsOnSDK: Bool {
        schedule?.isShapeGuessed == true || schedule?.arrayRules != nil
    }
}

/// For `nodes` and `exchange`. Their headers name the node, so that peers see that it is no
/// bilibili node.
struct PeerEncoder: ResponseEncoder {
    private let id: NodeID
    private let nodes: ResponseHead
    private let exchanged: ResponseHead
    /// Without the identity, a peer would take this refusal for that of another program.
    private let notReady: ResponseHead
    private let isStoreFailing: @Sendable () -> Bool
    private let cluster: ClusterIdentity?

    /// `statesCluster`: in the body of `nodes`, for clients that cannot read a `NodeStatement`.
    init(_ context: ProtocolContext, statesCluster: Bool) {
        (id, isStoreFailing) = (context.id, context.isStoreFailing)
        cluster = statesCluster ? context.cluster : nil
        let status = NativeHeads.status(0)
        let identity = (NodeHeader.name, NodeHeader.value(id))
        nodes = ResponseHead(
            status: 200, contentType: ResponseHead.json,
            headers: [status, NativeHeads.trace, identity, NativeConventions.cacheControl])
        notReady = ResponseHead(
            status: 200, contentType: ResponseHead.json,
            headers: [NativeHeads.status(Refusal.notReady.code), NativeHeads.trace, identity],
            code: .outcome(Refusal.notReady.code))
        exchanged = ResponseHead(
            status: 200, contentType: PeerRequestWriter.exchangeType, headers: [status, identity])
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        if case .nodes(let entries) = outcome {
            ResponseWriter.append(
                entries, isStoreFailing: isStoreFailing(), cluster: cluster, to: &body.bytes)
            return nodes
        }
        ResponseWriter.append(outcome, to: &body.bytes)
        return switch outcome {
        case .refused(.notReady, _): notReady
        case .exchanged: exchanged
        default: NativeEncoder(format: .plain).head(for: outcome)
        }
    }

    static func == (one: PeerEncoder, other: PeerEncoder) -> Bool {
        one.id == other.id && one.cluster == other.cluster
    }

    func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

private struct CallerList: MaterializedList {
    struct Form: ListForm { var byteCount: Int { 0 } }

    private(set) var callers = MachineApps()

    init(_ form: Form) {}

    var byteCount: Int { callers.byteCount }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory) {
        callers.apply(diff)
    }
}
