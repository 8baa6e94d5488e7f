extension Node {
    /// The present version of a whole list, for consumers whose response has not begun. Returns
    /// the view itself if it is a delta, or if its app is gone.
    package mutating func newest(_ view: AppView, at now: Instant) -> AppView {
        let key = view.app.packed
        guard view.delta == nil, let app = registry.findApp(key.span) else { return view }
        return watches.view(app, view.filter, view.statuses, view.env, &registry, at: now)
    }
}
