/// The views of one response. Their size is limited, because the node's queue puts them together.
/// A single view may have any size: its bytes are shared.
struct ViewList {
    let instancesMax: Int
    private(set) var views: [AppView] = []
    private var instanceCount = 0

    init(_ settings: borrowing NodeSettings) { instancesMax = settings.answerInstancesMax }

    /// Returns false, and leaves the view out, if it does not fit.
    mutating func add(_ view: AppView) -> Bool {
        let sum = instanceCount + view.instanceCount
        if sum > instancesMax, instanceCount > 0, view.instanceCount > 0 { return false }
        instanceCount = sum
        views.append(view)
        return true
    }

    var overflow: Outcome {
        .refused(
            .invalid,
            "these applications have more than \(instancesMax) instances together: ask for fewer "
                + "applications at once")
    }
}

extension Watches {
    /// The app that a key in a request leads to. For `infra.discovery`, in whatever env, that is
    /// the one in this node's env, and all its zones: a client has to find the nodes.
    struct Target {
        /// Nil: the app has neither instances nor waiters, or the caller may not read it.
        var app: AppIndex?
        var isNodesApp = false
        /// The env to show instead of the node's own.
        var env: [UInt8]?
    }

    @inline(__always)
    func nodesApp(_ registry: borrowing Registry) -> AppIndex? {
        registry.findApp(nodesAppKey.packed.span)
    }

    @inline(__always)
    func target(of asked: AskedApp, _ batch: borrowing Batch, _ registry: borrowing Registry)
        -> Target
    {
        if asked.isDenied { return Target() }
        let key = batch.bytes.span.extracting(asked.app.range)
        if !AppKey.namesNodes(key) { return Target(app: registry.findApp(key)) }
        let env = key.extracting(PackedKey.field(0, of: key).range)
        let isOwn = nodesAppKey.packed.holdsSame(as: key)
        return Target(app: nodesApp(registry), isNodesApp: true, env: isOwn ? nil : env.copied)
    }

    mutating func fetch(
        _ apps: Range<Int>, _ filter: Query.Filter, for reader: Query.Reader,
        _ batch: borrowing Batch, _ registry: inout Registry, at now: Instant
    ) -> Outcome {
        var list = ViewList(settings)
        var missing: [MissingApp] = []
        let ageMax = filter.needsRenewalTimes ? settings.fetchAge : .max
        for index in apps {
            let asked = batch.askedApps[index]
            let target = target(of: asked, batch, registry)
            let zone = target.isNodesApp ? nil : batch.zone(of: filter)
            let isPresent = target.app.map { registry.apps[Int($0)].isPresent(in: zone) } == true
            let withheld = readiness.withholding(
                readiness.list(of: batch.appKey(asked.app), isEmpty: !isPresent), from: reader,
                at: now)
            if let withheld { return withheld.outcome }
            guard isPresent, let app = target.app else {
                let elsewhere = target.app.map { registry.apps[Int($0)] }
                let latest = elsewhere.flatMap { $0.instanceCount > 0 ? $0.latest() : nil }
                missing.append(MissingApp(batch.appKey(asked.app), latestElsewhere: latest))
                continue
            }
            let view = view(
                app, zone, filter.statuses, target.env, ageMax: ageMax, &registry, at: now)
            if !list.add(view) { return list.overflow }
        }
        return .apps(list.views, missing: missing)
    }
}

extension Batch {
    /// Nil for all zones.
    func zone(of filter: Query.Filter) -> [UInt8]? {
        filter.zone.isEmpty ? nil : bytes.copy(filter.zone)
    }
}
