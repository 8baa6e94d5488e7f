extension World {
    /// The checkers that understand the faults of the world.
    static func checkers(for options: Options) -> [any Checker] {
        let all =
            [AnswerChecker(), ConvergenceChecker()] + mechanisms(options.faults)
            + guarantees(options)
            + (options.faults.contains(.thinLinks) ? [BatchChecker(), PacingChecker()] : [])
            + (options.faults.contains(.mirrors) ? [CopyChecker()] : [])
            + (options.faults.contains(.stores) ? [StoreChecker(), DurabilityChecker()] : [])
            + (options.faults.contains(.traffic) ? [TrafficChecker(), ShapingChecker()] : [])
            + (options.faults.isDisjoint(with: OvertakingChecker.unjudged)
                ? [OvertakingChecker()] : [])
        return all.filter { $0 is Facts || $0.name == options.onlyChecker ?? $0.name }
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
            ]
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
