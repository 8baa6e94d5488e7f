/// One app that a poll asks for, whether the poll is arriving or parked.
struct PolledApp {
    /// As in `Watches.Target`.
    var app: AppIndex?
    var isNodesApp: Bool
    var isDenied = false
    /// As in `Subscription`, like `base` and `reader`.
    var latest: Int64 = 0
    var base: UInt64 = 0
    var reader = Query.Reader.consumer
    /// Nil while the poll arrives. The fields below are only for an arriving poll.
    var subscription: Watches.Subscription?
    /// A copy costs an allocation, so the key is set only where the registry's key will not do:
    /// without `app`, and if `infra.discovery` is missing in another env than the node's.
    var askedKey: AppKey?
    var takesDeltas = false
    /// Whether its whole list has to wait for the `WatchThrottle`.
    var isHeldBack = false

    func zone(of waiter: Waiter) -> [UInt8]? { isNodesApp ? nil : waiter.zone }

    func key(in registry: borrowing Registry) -> AppKey {
        if let askedKey { return askedKey }
        guard let app else { preconditionFailure("a polled app has neither an index nor a key") }
        return registry.apps[Int(app)].key
    }
}

extension PolledApp {
    init(_ parked: Watches.Subscription) {
        self.init(
            app: parked.topic, isNodesApp: parked.isNodesApp, latest: parked.latest,
            base: parked.base, reader: parked.reader, subscription: parked)
    }
}
