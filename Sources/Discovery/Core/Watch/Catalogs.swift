/// Which apps each env has, and the queries that wait until any of them changes.
///
/// A catalog exists while it has apps or waiters. Its timestamp follows the rules of an app's.
struct Catalogs {
    private struct Catalog {
        var env: [UInt8] = []
        /// The apps that have instances, in no particular order.
        var apps: [AppIndex] = []
        /// The exclusive or of the contents of `apps`.
        var content: UInt64 = 0
        var timestamp = LatestTimestamp()
        /// Kept until the next change, or `viewsEnd`.
        var view: CatalogView?
        var viewWithChanges: CatalogView?
        /// What the next view shares with the last. Nil for a page with an app that has changed.
        var pages: [CatalogView.Page?] = []

        mutating func dropViews() { (view, viewWithChanges, pages) = (nil, nil, []) }

        mutating func dropViews(ofAppAt position: Int) {
            (view, viewWithChanges) = (nil, nil)
            let page = position / CatalogView.Page.size
            if page < pages.count { pages[page] = nil }
        }

        /// Takes a reference to each app of the pages that have changed, and copies no instance.
        mutating func currentPages(of all: PagedArray<App>) -> [CatalogView.Page] {
            let size = CatalogView.Page.size
            let current = stride(from: 0, to: apps.count, by: size).map { start in
                (start / size < pages.count ? pages[start / size] : nil)
                    ?? .init(apps[start...].prefix(size).map { all[Int($0)].listed })
            }
            pages = current
            return current
        }
    }

    /// Where an app is listed, and with which content.
    private struct Listing {
        let catalog: CatalogIndex
        var position: UInt32
        var content: UInt64 = 0
    }

    var watchers: Watchers<CatalogIndex>
    /// When all views are dropped; nil if there are none.
    private(set) var viewsEnd: Instant?
    /// The view of all envs, kept as that of one is.
    private var wholeView: CatalogView?
    /// Counts the views. It begins with the time, so that it grows when a node starts over.
    private var viewCount: Int
    private var catalogs: [Catalog] = []
    private var vacant: [CatalogIndex] = []
    /// Never walked: the order differs from run to run.
    private var indices: [[UInt8]: CatalogIndex] = [:]
    /// By the index of the app.
    private var listings: [Listing?] = []
    /// The greatest timestamp of all catalogs that are gone.
    private var lastTimestamp = LatestTimestamp()

    init(wakeInterval: TimeSpan, now: Instant) {
        watchers = Watchers(wakeInterval: wakeInterval, now: now)
        viewCount = Int(now.nanoseconds)
    }

    var count: Int { indices.count }

    /// Whether any query waits, or a wake-up is still queued.
    var isWatched: Bool { watchers.count > 0 || watchers.hasWakeUps }

    /// Takes over the app as it is after a change. `version`: as for `LatestTimestamp.change`.
    mutating func update(
        _ app: AppIndex, _ application: App, version: RecordVersion?, at now: Instant
    ) {
        while listings.count <= Int(app) { listings.append(nil) }
        var listing = listings[Int(app)] ?? list(app, application.key)
        let index = Int(listing.catalog)
        let content = application.catalogContent
        catalogs[index].content ^= exchange(&listing.content, with: content) ^ content
        catalogs[index].timestamp.change(version: version)
        listings[Int(app)] = listing
        dropViews(of: app)
        watchers.changed(listing.catalog, at: now)
        if application.instanceCount == 0 { unlist(app, listing) }
    }

    mutating func wakeAll(at now: Instant) {
        for index in catalogs.indices { watchers.changed(CatalogIndex(UInt32(index)), at: now) }
    }

    private mutating func list(_ app: AppIndex, _ key: AppKey) -> Listing {
        let index = ensure(Array(key.packed[key.env.range]))
        defer { catalogs[Int(index)].apps.append(app) }
        return Listing(catalog: index, position: UInt32(catalogs[Int(index)].apps.count))
    }

    /// The last app of the catalog takes the place.
    private mutating func unlist(_ app: AppIndex, _ listing: Listing) {
        let last = catalogs[Int(listing.catalog)].apps.removeLast()
        dropViews(of: last)
        if last != app {
            catalogs[Int(listing.catalog)].apps[Int(listing.position)] = last
            listings[Int(last)]?.position = listing.position
        }
        listings[Int(app)] = nil
        tidy(listing.catalog)
    }

    mutating func ensure(_ env: [UInt8]) -> CatalogIndex {
        if let index = indices[env] { return index }
        let index = vacant.popLast() ?? CatalogIndex(UInt32(catalogs.count))
        if Int(index) == catalogs.count { catalogs.append(Catalog()) }
        catalogs[Int(index)] = Catalog(env: env, timestamp: lastTimestamp)
        indices[env] = index
        return index
    }

    /// Removes the catalog if it has neither apps nor waiters.
    mutating func tidy(_ index: CatalogIndex) {
        guard isEmpty(index), !watchers.isWatched(index) else { return }
        let catalog = exchange(&catalogs[Int(index)], with: Catalog())
        lastTimestamp = .later(lastTimestamp, catalog.timestamp)
        indices[catalog.env] = nil
        vacant.append(index)
    }

    // MARK: Reading

    func isEmpty(_ index: CatalogIndex) -> Bool { catalogs[Int(index)].apps.isEmpty }

    func latest(_ index: CatalogIndex) -> Int64 {
        catalogs[Int(index)].timestamp.value(for: catalogs[Int(index)].content)
    }

    func latest(of env: [UInt8]) -> Int64 {
        indices[env].map(latest) ?? lastTimestamp.value(for: 0)
    }

    mutating func view(_ index: CatalogIndex, of registry: borrowing Registry, at now: Instant)
        -> CatalogView
    {
        if let view = catalogs[Int(index)].view { return view }
        let view = makeView(index, of: registry.apps, registry.makeAttachment, at: now)
        catalogs[Int(index)].view = view
        return view
    }

    mutating func viewOfAllEnvs(of registry: borrowing Registry, at now: Instant) -> CatalogView {
        let view = wholeView ?? makeView(nil, of: registry.apps, registry.makeAttachment, at: now)
        wholeView = view
        return view
    }

    /// `index`: nil for all envs.
    private mutating func makeView(
        _ index: CatalogIndex?, of apps: PagedArray<App>, _ attach: AttachmentMaker?,
        at now: Instant
    ) -> CatalogView {
        let chosen = index.map { Int($0)..<Int($0) + 1 } ?? catalogs.indices
        let pages = chosen.flatMap { catalogs[$0].currentPages(of: apps) }
        viewCount += 1
        viewsEnd = viewsEnd ?? now.addingSaturated(AppView.ageMax)
        return CatalogView(
            pages, env: index.map { catalogs[Int($0)].env }, number: viewCount,
            latest: index.map(latest) ?? 0,
            attachment: attach?(pages.reduce(0) { $0 + $1.apps.count }))
    }

    mutating func viewWithChanges(
        _ index: CatalogIndex, of registry: borrowing Registry, at now: Instant
    )
        -> CatalogView
    {
        if let view = catalogs[Int(index)].viewWithChanges { return view }
        let changes = registry.changeLog.changes(in: catalogs[Int(index)].env)
        let view = view(index, of: registry, at: now)
            .adding(changes, attachment: registry.makeAttachment?(changes.all.count))
        catalogs[Int(index)].viewWithChanges = view
        return view
    }

    mutating func dropViews() {
        if viewsEnd.take() == nil { return }
        wholeView = nil
        for index in catalogs.indices { catalogs[index].dropViews() }
    }

    mutating func dropViews(of app: AppIndex) {
        guard viewsEnd != nil, Int(app) < listings.count, let listing = listings[Int(app)] else {
            return
        }
        wholeView = nil
        catalogs[Int(listing.catalog)].dropViews(ofAppAt: Int(listing.position))
    }

    /// See `LatestTimestamp.clamp`.
    mutating func clamp(to wall: WallTime) {
        lastTimestamp.clamp(to: wall)
        for index in catalogs.indices { catalogs[index].timestamp.clamp(to: wall) }
        dropViews()
    }

    func checkInvariants(_ apps: PagedArray<App>) {
        watchers.checkInvariants()
        var listedCount = 0
        for (index, catalog) in catalogs.enumerated()
        where indices[catalog.env] == CatalogIndex(UInt32(index)) {
            precondition(
                !catalog.apps.isEmpty || watchers.isWatched(CatalogIndex(UInt32(index))),
                "a leaked catalog")
            var content: UInt64 = 0
            for (position, app) in catalog.apps.enumerated() {
                let (application, listing) = (apps[Int(app)], listings[Int(app)])
                precondition(
                    listing?.catalog == CatalogIndex(UInt32(index))
                        && listing?.position == UInt32(position),
                    "an app is listed in another place")
                content ^= application.catalogContent
            }
            precondition(content == catalog.content, "a catalog has missed a change")
            var (kept, fresh) = (catalog, catalog)
            fresh.dropViews()
            let (old, new) = (kept.currentPages(of: apps), fresh.currentPages(of: apps))
            precondition(
                old.flatMap(\.apps).elementsEqual(new.flatMap(\.apps)) {
                    $0.instances.elementsEqual($1.instances, by: ===) && $0.schedule == $1.schedule
                }, "a page has missed a change")
            listedCount += catalog.apps.count
        }
        precondition(
            listedCount == apps.count { $0.instanceCount > 0 }, "an app is in no catalog")
    }
}

extension App {
    fileprivate var listed: CatalogView.App {
        CatalogView.App(key: key, zones: zones, schedule: schedule, unlisted: unlisted)
    }
}
