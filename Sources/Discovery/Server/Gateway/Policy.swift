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
        /// To be an operator, or else to have the right to write the app.
        case drain
        case readApps
        /// Nothing, but the caller sees only the apps that it may read.
        case readCatalog
        case readAll
    }

    /// Operations that keep clients registered, and those between nodes, are free.
    enum RateClass { case free, limited }

    /// The queue in which the node lets the operation wait; see `BacklogRooms`.
    enum Backlog { case sets, comparisons, questions, inspections }

    enum Access {
        case read
        /// Refused if a foreign web page sends it. Dropped if its client has given up during a
        /// stall of the process; see `StallWatch`.
        case write
        /// A write whose records have versions, so that a late one changes nothing.
        case replication
    }

    let right: Right
    let rate: RateClass
    let access: Access
    let backlog: Backlog?
    let isAudited: Bool

    var isDroppedAfterStall: Bool { access == .write }

    init(of operation: Operation) {
        self =
            switch operation {
            // Most requests are renewals, and one that is refused gets a living instance evicted.
            case .renew(let renewal):
                Policy(renewal.sender.isClient ? .nothing : .node, .free, .write)
            case .register(let registration): Policy(Right(registration.sender), .limited, .write)
            case .cancel(let cancellation): Policy(Right(cancellation.sender), .free, .write)
            case .set(let setting):
                Policy(Right(setting.sender), .limited, .write, backlog: .sets, isAudited: true)
            case .drain: Policy(.drain, .limited, .write, isAudited: true)
            case .query(let query): Policy(Right(query.scope), .limited, .read)
            case .nodes: Policy(.nothing, .free, .read)
            case .drains: Policy(.readAll, .limited, .read)
            case .why: Policy(.readApps, .limited, .read, backlog: .questions)
            case .inspect: Policy(.readAll, .limited, .read, backlog: .inspections)
            case .exchange(let exchange, _):
                Policy(.node, .free, .replication, backlog: Backlog(exchange))
            }
    }

    private init(
        _ right: Right, _ rate: RateClass, _ access: Access, backlog: Backlog? = nil,
        isAudited: Bool = false
    ) {
        (self.right, self.rate, self.access) = (right, rate, access)
        (self.backlog, self.isAudited) = (backlog, isAudited)
    }
}

extension Policy.Right {
    fileprivate init(_ sender: Sender) { self = sender.isClient ? .writeApps : .node }

    fileprivate init(_ scope: Query.Scope) {
        self =
            switch scope {
            case .apps: .readApps
            case .catalog: .readCatalog
            case .everything: .readAll
            }
    }
}

extension Policy.Backlog {
    fileprivate init?(_ exchange: Exchange) {
        switch exchange {
        case .changes, .compare: return nil
        case .entries: self = .comparisons
        case .events: self = .questions
        }
    }
}
