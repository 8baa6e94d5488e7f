internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The settings of the node that the pages show.
struct DashboardNode: Hashable, Sendable {
    let env: String
    let zone: String
    let hostname: String
    let lease: TimeSpan
    let overdueAfter: TimeSpan
    let hasActions: Bool
    let status: @Sendable (NodeFacts) -> NodeStatus

    init(_ context: ProtocolContext, hasActions: Bool) {
        let settings = context.node
        (env, zone, hostname) = (settings.env, settings.zone, settings.hostname)
        (lease, overdueAfter) = (settings.lease, settings.overdueAfter)
        (self.hasActions, status) = (hasActions, context.status)
    }

    /// A process has one node, of which only this setting can change.
    static func == (one: Self, other: Self) -> Bool { one.hasActions == other.hasActions }

    func hash(into hasher: inout Hasher) { hasher.combine(hasActions) }

    /// The env that a request is about: the node's own, unless it names another.
    func env(in parameters: Parameters) throws(Rejection) -> [UInt8] {
        let named = try parameters.name("env")
        return named.isEmpty ? Array(env.utf8) : named
    }
}

/// What one page of the dashboard asks for.
struct PageQuery: ResponseEncoder {
    enum Page: CaseIterable { case overview, apps, nodes, events }

    let page: Page
    let node: DashboardNode
    let env: [UInt8]
    let app: AppKey?
    let zone: String?
    let only: InstanceRow.Mark?
    let kinds: [Event.Kind]
    /// How far back events are shown; nil: all.
    let age: TimeSpan?
    let needsToken: Bool
    let search: String

    init(_ page: Page, _ parameters: Parameters, of node: DashboardNode, needsToken: Bool)
        throws(Rejection)
    {
        self.page = page
        (self.node, self.needsToken) = (node, needsToken)
        env = try node.env(in: parameters)
        let appid = try parameters.name("app")
        app = appid.isEmpty ? nil : AppKey(env: env, appid: appid)
        zone = parameters.text("zone")
        only = parameters.text("only").flatMap(InstanceRow.Mark.init)
        kinds = try parameters.text("kind").map(Event.Kind.named) ?? []
        age = parameters.text("since").flatMap(DurationText.length)
        search = String((parameters.text("q") ?? "").prefix(TextSearch.lengthMax))
    }

    var operation: Operation {
        .inspect(env: env, app: app, listsApps: page == .overview || (page == .apps && app == nil))
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        guard case .inspection(let inspection, let view) = outcome else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        body.bytes.append(DashboardPages(self, inspection, view).content.json)
        return DashboardProtocol.json
    }
}
