internal import DiscoveryCore

/// Equal for the views of an app of which the latest serves the requests for all of them.
///
/// An app may change faster than its list is encoded. With a job for each version, consumers would
/// wait behind lists that are out of date already.
enum ListIdentity: Hashable {
    /// A whole list with instances, of any size.
    case anyVersion(AppKey, list: UInt64, env: [UInt8]?)
    /// A delta, or a list that its filter leaves empty: Core decides for each client whether it may
    /// have those. The job keeps the view alive, so no other object can have its identity.
    case view(ObjectIdentifier)
    /// An app without instances is a view of its own for each client.
    case empty(AppKey, latest: Int64)

    init(of view: AppView) {
        if view.byteCount == 0 {
            self = .empty(view.app, latest: view.latest)
        } else if let cursor = view.cursor, view.delta == nil, view.instanceCount > 0 {
            self = .anyVersion(view.app, list: cursor.list, env: view.env)
        } else {
            self = .view(ObjectIdentifier(view))
        }
    }
}

extension AppView {
    /// `other` has the same `ListIdentity`.
    func isEarlier(than other: AppView) -> Bool {
        (cursor?.change ?? 0, latest) < (other.cursor?.change ?? 0, other.latest)
    }
}

extension Outcome {
    /// Keeps the later version of each list. `other` has the same identities in the same order. Its
    /// versions may be the earlier ones, because loops overtake each other.
    mutating func takeLaterLists(from other: Outcome) {
        guard case .apps(let views, let missing) = self, case .apps(let others, _) = other else {
            return
        }
        let later = zip(views, others).map { $1.isEarlier(than: $0) ? $0 : $1 }
        self = .apps(later, missing: missing)
    }
}
