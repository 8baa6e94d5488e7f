extension World {
    /// The checkers that understand the faults of the world.
    static func checkers(for options: Options) -> [any Checker] {
        var all: [any Checker] = [AnswerChecker(), ConvergenceChecker()]
        let faults = options.faults
        // Garbage makes a peer look like a bilibili node, whose copy counts as complete.
        if options.bilibiliNodes.isEmpty, !faults.contains(.garbage) { all.append(RefillChecker()) }
        if faults.contains(.lateStore) { all.append(LateStoreChecker()) }
        all += faults.isDisjoint(with: FaultKind.ofStarts) ? others(options) : [WatcherChecker()]
        return all.filter { $0 is Facts || $0.name == options.onlyChecker ?? $0.name }
    }

    private static func others(_ options: Options) -> [any Checker] {
        let faults = options.faults
        var all = mechanisms(faults) + guarantees(options)
        if faults.contains(.thinLinks) { all += [BatchChecker(), PacingChecker()] }
        if faults.contains(.movers) { all.append(MoverChecker()) }
        if faults.contains(.keptWrites),
            faults.isDisjoint(with: NewestWriteChecker.reordering.union([.wildClocks]))
        {
            all.append(KeptWriteChecker())
        }
        if faults.contains(.twins) { all.append(TwinChecker()) }
        if faults.contains(.kills) { all.append(CrashReportChecker()) }
        if faults.contains(.ties) { all.append(TieChecker()) }
        if faults.contains(.smallEnv) { all.append(SmallEnvChecker()) }
        if faults.contains(.mirrors) { all.append(CopyChecker()) }
        if faults.contains(.stores) { all += [StoreChecker(), DurabilityChecker()] }
        if faults.contains(.traffic) { all += [TrafficChecker(), ShapingChecker()] }
        if faults.isDisjoint(with: OvertakingChecker.unjudged) { all.append(OvertakingChecker()) }
        return all
    }

    /// Most of these take the write with the highest version for the last one, and the status of
    /// its client for that of the instance. With wild clocks, operator actions or health, that is
    /// wrong.
    private static func mechanisms(_ faults: Set<FaultKind>) -> [any Checker] {
        if faults.contains(.drains) { return [DrainChecker()] }
        if faults.contains(.checks) {
            return [HealthChecker(), TimestampChecker(), WatcherChecker()]
        }
        if faults.contains(.traffic) { return [TimestampChecker(), WatcherChecker()] }
        if faults.contains(.kills) {
            return [
                CrashChecker(), LeaseChecker(), ResurrectionChecker(), TimestampChecker(),
                WatcherChecker(), ReplacementChecker(), BoundChecker(),
            ] + (faults.contains(.edits) && !faults.contains(.restarts) ? [SignChecker()] : [])
        }
        if faults.contains(.wildClocks) { return [LiveChecker()] }
        return [
            TimestampChecker(), LeaseChecker(), LoopChecker(), ResurrectionChecker(), AckChecker(),
            BoundChecker(), WatcherChecker(), WakeChecker(), SignChecker(), VisibilityChecker(),
            BilibiliNodeChecker(), ProtectionChecker(), DeadChecker(), ListChecker(),
            ReplacementChecker(),
        ]
    }

    private static func guarantees(_ options: Options) -> [any Checker] {
        guard options.isGuaranteed else { return [] }
        let facts = Facts()
        var checkers: [any Checker] = [facts, NoLossChecker(facts), UnearnedChecker(facts)]
        if options.hasPlainLinks {
            checkers += [PartitionEndChecker(facts), OneLinkChecker(facts)]
        }
        if options.hasPlainLinks, options.faults.contains(.outages) {
            checkers.append(DeadTrafficChecker(facts))
        }
        if options.faults.contains(.brokenNode) { checkers.append(BrokenNodeChecker(facts)) }
        if options.faults.isDisjoint(with: NewestWriteChecker.reordering) {
            checkers.append(NewestWriteChecker())
            if options.faults.contains(.actions) { checkers.append(ActionChecker()) }
        }
        return checkers
    }
}
