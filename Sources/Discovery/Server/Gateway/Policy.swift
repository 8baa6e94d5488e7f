internal import DiscoveryCore

/// How the gateway treats an operation, whichever protocol or HTTP method has carried it. A new
/// operation does not compile without a decision here.
struct Policy: Equatable {
    /// What the caller needs. The apps are those of `Operation.apps`.
    enum Right {
        case nothing
        /// To be a node of the cluster; see `PeerGuard`.
        case node
        case writeApps
        /// To be an operator, or else to have the right to write the app, if one is named.
        case drain
        case readApps
        /// Nothing, but the caller sees only the apps that it may read.
        case readCatalog
        /// The same with the apps that it may write.
        case readOwnCatalog
        case readAll
        /// To read the app, if one is named. The caller sees only the events of the apps that it
        /// may read, and the authors of those that it may write.
        case readEvents
        /// To be an operator, or to have the right to write the app.
        case readConsumers
    }

    /// Operations that keep clients registered, and those between nodes, are free.
    enum RateClass { case free, limited }

    /// The queue in which the node lets the operation wait; see `WaitingRooms`.
    enum Room { case sets, comparisons, questions, inspections, statuses, rules, eventReaders }

    enum Access {
        case read
        /// Refused if a foreign web page sends it. Dropped if its client has given up during a
        /// stall of the process; see `StallWatch`.
        case write
        /// A write whose records have versions, so that a late one changes nothing.
        case replication
    }

    private(set) var right: Right
    let rate: RateClass
    let access: Access
    private(set) var room: Room?
    let isAudited: Bool

    var isDroppedAfterStall: Bool { access == .write }

    /// `rate` and `access` follow from the kind alone, so they apply before a request is decoded.
    init(of kind: Operation.Kind) {
        self =
            switch kind {
            // Most requests are renewals, and one that is refused gets a living instance evicted.
            case .renew: Policy(.nothing, .free, .write)
            case .register: Policy(.writeApps, .limited, .write)
            case .cancel: Policy(.writeApps, .free, .write)
            case .set: Policy(.writeApps, .limited, .write, room: .sets, isAudited: true)
            case .drain: Policy(.drain, .limited, .write, isAudited: true)
            case .steer: Policy(.drain, .limited, .write, room: .rules, isAudited: true)
            case .rules: Policy(.readAll, .limited, .read)
            case .examine: Policy(.readApps, .limited, .read)
            case .query: Policy(.readApps, .limited, .read)
            case .nodes: Policy(.nothing, .free, .read)
            case .drains: Policy(.readAll, .limited, .read)
            case .status: Policy(.readCatalog, .limited, .read, room: .statuses)
            case .why: Policy(.readEvents, .limited, .read, room: .questions)
            case .events: Policy(.readEvents, .limited, .read, room: .eventReaders)
            case .consumers: Policy(.readConsumers, .limited, .read, room: .inspections)
            case .inspect: Policy(.readEvents, .limited, .read, room: .inspections)
            case .exchange: Policy(.node, .free, .replication)
            }
    }

    init(of operation: Operation) {
        self.init(of: operation.kind)
        switch operation {
        case .renew(let renewal): if !renewal.sender.isClient { right = .node }
        case .register(let registration): if !registration.sender.isClient { right = .node }
        case .cancel(let cancellation): if !cancellation.sender.isClient { right = .node }
        case .set(let setting): if !setting.sender.isClient { right = .node }
        case .query(let query): right = Right(query)
        case .exchange(let exchange): room = Room(exchange)
        case .rules(let app): if app != nil { right = .readApps }
        case .drain, .steer, .nodes, .drains, .why, .events, .consumers, .inspect, .status,
            .examine:
            break
        }
    }

    private init(
        _ right: Right, _ rate: RateClass, _ access: Access, room: Room? = nil,
        isAudited: Bool = false
    ) {
        (self.right, self.rate, self.access) = (right, rate, access)
        (self.room, self.isAudited) = (room, isAudited)
    }
}

extension Policy.Right {
    fileprivate init(_ query: Query) {
        self =
            switch query.scope {
            case .apps: .readApps
            case .catalog, .changes: query.isOfOwnApps ? .readOwnCatalog : .readCatalog
            case .allCatalogs, .everything: .readAll
            }
    }
}

extension Policy.Room {
    fileprivate init?(_ exchange: Exchange) {
        switch exchange {
        case .changes, .compare, .checkRequests, .zoneResults: return nil
        case .entries: self = .comparisons
        case .events, .eventSync, .consumers: self = .questions
        }
    }
}
