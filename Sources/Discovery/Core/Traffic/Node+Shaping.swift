/// What splits and warm-ups need besides reviews.
extension Node {
    /// A joining node has only some instances, so it logs all problems when it has joined.
    mutating func logSplitProblems(in step: inout Step) {
        for key in registry.traffic.splitProblems.keys.sorted(by: { $0.packed.precedes($1.packed) })
        {
            logSplitProblems(of: key, except: nil, in: &step)
        }
    }

    mutating func logSplitProblems(
        of app: AppKey, except known: SplitProblems?, in step: inout Step
    ) {
        guard let problems = registry.traffic.splitProblems[app], problems != known else { return }
        let old = known?.texts ?? []
        let news = problems.texts.filter { !old.contains($0) }.joined(separator: "; ")
        if !news.isEmpty { step.log(.splitProblem(app, news), about: app, cause: news) }
    }

    /// The weight of an instance until the next review of its app, which seldom changes it.
    @inline(__always)
    mutating func provisionalWeight(
        of draft: Instance.Draft, in app: AppIndex, _ step: borrowing Step
    )
        -> ShapedWeight?
    {
        guard let weighting = registry.apps[Int(app)].weighting else { return nil }
        let place = weighting.shape.shaping.place(
            of: draft.spec.content, servingSince: draft.servingSince,
            awaitsTraffic: draft.conditions.awaitsTraffic, at: step.wall)
        return weighting.weight(at: place, in: draft.key.packed.copy(draft.key.zone))
    }
}
