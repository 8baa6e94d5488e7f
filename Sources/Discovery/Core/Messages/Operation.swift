/// All that a caller can ask of a node, in whatever protocol.
///
/// Large payloads are indirect here, in `Input` and in `Outcome`. Each renewal and query is moved
/// several times, at the cost of the largest case.
package enum Operation: Sendable {
    indirect case register(Registration)
    case renew(Renewal)
    indirect case cancel(Cancellation)
    indirect case set(SetRequest)
    /// A drain, or its early end.
    indirect case drain(DrainRequest)
    /// A traffic rule, or its end.
    indirect case steer(TrafficRequest)
    /// The traffic rules in force: all, or those that concern one app.
    case rules(AppKey?)
    case query(Query)
    case nodes(ofAllZones: Bool = false)
    case drains
    /// What the list of problems is made from.
    case status
    /// What all nodes remember of an app or an instance.
    indirect case why(EventQuery)
    /// What has happened in the cluster, in pages.
    indirect case events(FeedQuery)
    indirect case consumers(ConsumerQuery)
    indirect case examine(Examination)
    /// The state of the node, for an operator. `app`: one app in detail. `listsApps`: all of `env`.
    case inspect(env: [UInt8], app: AppKey? = nil, listsApps: Bool = false)
    /// A message from another node of this project. bilibili nodes never send one.
    indirect case exchange(Exchange)

    package enum Kind: Sendable {
        case register, renew, cancel, set, drain, query, nodes, drains, why, inspect, exchange
        case steer, rules, events, consumers, status, examine
    }

    package var kind: Kind {
        switch self {
        case .register: .register
        case .renew: .renew
        case .cancel: .cancel
        case .set: .set
        case .drain: .drain
        case .steer: .steer
        case .rules: .rules
        case .query: .query
        case .nodes: .nodes
        case .drains: .drains
        case .status: .status
        case .why: .why
        case .events: .events
        case .consumers: .consumers
        case .examine: .examine
        case .inspect: .inspect
        case .exchange: .exchange
        }
    }

    /// The apps that the operation names. Those of a query are in the order of `Batch.askedApps`.
    package func apps(in batch: borrowing Batch) -> [AppKey] {
        switch self {
        case .register(let registration):
            return [registration.key.app] + registration.replaces.map(\.app)
        case .renew(let renewal):
            return [InstanceKey(packed: batch.bytes.copy(renewal.key)).app]
        case .cancel(let cancellation):
            if cancellation.key.isEmpty { return [] }
            return [InstanceKey(packed: batch.bytes.copy(cancellation.key)).app]
        case .set(let setting):
            var seen: Set<AppKey> = []
            return setting.changes.map(\.key.app).filter { seen.insert($0).inserted }
        case .drain(let drain): return AppKey(env: drain.env, appid: drain.appid).map { [$0] } ?? []
        case .query(let query):
            guard case .apps(let indices, _) = query.scope else { return [] }
            var apps: [AppKey] = []
            for index in indices { apps.append(batch.appKey(batch.askedApps[index].app)) }
            return apps
        case .steer(let request): return request.subject.app.map { [$0] } ?? []
        case .why(let query): return [query.app]
        case .events(let query): return query.filter.app.map { [$0] } ?? []
        case .consumers(let query): return [query.app]
        case .examine(let examination): return [examination.app]
        case .inspect(_, let app, _), .rules(let app): return app.map { [$0] } ?? []
        case .nodes, .drains, .status, .exchange: return []
        }
    }

    /// Names the connection of a provider's registration or renewal, for crash detection.
    @inline(__always)
    package mutating func attach(_ channel: @autoclosure () -> Channel) {
        switch self {
        case .renew(var renewal) where renewal.sender.isClient:
            renewal.channel = channel()
            self = .renew(renewal)
        case .register(var registration) where registration.sender.isClient:
            registration.channel = channel()
            self = .register(registration)
        default: break
        }
    }

    /// Gives a client's write the age that `discovery forward` has stated. An amendment has none,
    /// because it is made from the instance as it is now.
    package mutating func backdate(by age: @autoclosure () -> TimeSpan) {
        switch self {
        case .register(var registration) where registration.basis == nil && !registration.isEdit:
            registration.age = age()
            self = .register(registration)
        case .cancel(var cancellation):
            cancellation.age = age()
            self = .cancel(cancellation)
        default: break
        }
    }

    /// Names the client in a write that no node has passed on, for its events. `name`: what stands
    /// for the address in `OperatorRule.author`.
    package mutating func attribute(
        to author: ClientIdentity, name: @autoclosure () -> String? = nil
    ) {
        switch self {
        case .register(var registration) where registration.sender.isClient:
            registration.author = author
            self = .register(registration)
        case .cancel(var cancellation) where cancellation.sender.isClient:
            cancellation.author = author
            self = .cancel(cancellation)
        case .set(var setting) where setting.sender.isClient:
            setting.author = author
            self = .set(setting)
        case .drain(var drain):
            (drain.author, drain.ruleAuthor) = (author, Event.text(name() ?? author.address))
            self = .drain(drain)
        case .steer(var request):
            (request.author, request.rule.author) = (author, Event.text(name() ?? author.address))
            self = .steer(request)
        default: break
        }
    }
}
