package import DiscoveryCore

/// How the bilibili API writes the outcome of one request.
package enum ResponseFormat: Hashable, Sendable {
    /// For the routes whose outcomes have only one form.
    case plain
    case renew
    case fetch(InstancesShape)
    case fetchs(InstancesShape)
    /// `fetchs` by zone, and a list of the instances in it that are not healthy.
    case liveness
    /// `fetch/all` with what the clients have registered, whatever their health and the rules.
    case registered
    /// `fetch/all` with the unlisted instances, which `registered` has too.
    case held
    case poll
    case polls
    /// `polls` with cursors.
    case deltas
    /// For a caller in this zone.
    case balance(zone: [UInt8])

    /// The `code` in the body, for metrics and the header `Kratos-Status-Code`.
    package func code(of outcome: Outcome) -> Int {
        switch outcome {
        case .apps(let views, _): views.isEmpty && isAboutOneApp ? -404 : 0
        case .done, .renewed, .catalog, .everything, .nodes, .drained, .drains, .events,
            .inspection, .exchanged, .steered, .rules, .feed, .consumers, .status, .examined:
            0
        case .senderIsOlder: -409
        case .senderIsNewer, .notFound: -404
        case .unchanged: -304
        case .refused(let refusal, _): refusal.code
        }
    }

    var isAboutOneApp: Bool {
        switch self {
        case .fetch, .poll, .balance: true
        case .plain, .renew, .fetchs, .liveness, .registered, .held, .polls, .deltas: false
        }
    }

    package var isPoll: Bool {
        switch self {
        case .poll, .polls, .deltas: true
        default: false
        }
    }

    /// Polls are always answered by zone: no client that polls reads anything else.
    package var shape: InstancesShape {
        switch self {
        case .fetch(let shape), .fetchs(let shape): shape
        case .plain, .renew, .liveness, .registered, .held, .poll, .polls, .deltas, .balance:
            .byZone
        }
    }
}

extension Refusal {
    /// In the bilibili API. Clients go to another node at -500 and -503.
    package var code: Int {
        switch self {
        case .invalid: -400
        case .forbidden: -403
        case .notReady: -500
        case .overloaded, .stopping: -503
        }
    }
}
