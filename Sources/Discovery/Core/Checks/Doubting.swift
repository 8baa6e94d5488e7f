/// A node that hears nothing from most hosts doubts itself, not the instances: time-outs and TTLs
/// then make a warning, and take nobody out.
extension Node {
    struct Doubt {
        var isOn = false
        /// Until when that holds without counting again, monotonic.
        var until = Int64.min
    }

    /// Fewer silent hosts are no pattern.
    private static let silentHostsMin = 3
    /// The first instances are critical before the pattern shows, and are put back if it shows
    /// within this time. Later they are known to be dead, and no sign of anything.
    private static let settling = Duration.minute

    /// Whether the silence of this check counts only as a warning.
    mutating func isDoubted(_ index: Int, _ check: Int, at now: Int64) -> Bool {
        guard let since = checks[index].progress[check].silentSince,
            now - since < settings.protectionCeiling, !isSettled(checks[index], at: now)
        else { return false }
        return isInDoubt(at: now)
    }

    private func isSettled(_ entry: CheckedInstance, at now: Int64) -> Bool {
        entry.state == .critical && now - entry.changed >= Node.settling
    }

    /// Walks all checks, at most once a second. Hosts are counted, because one dead machine may
    /// have most of the instances.
    mutating func isInDoubt(at now: Int64) -> Bool {
        if now < doubt.until { return doubt.isOn }
        var (hosts, silent): (Set<UInt64>, Set<UInt64>) = ([], [])
        for case let entry? in checks.entries where entry.isOwned && !isSettled(entry, at: now) {
            for (check, progress) in zip(entry.checks, entry.progress) {
                // A check that has not run yet is evidence of nothing.
                if progress.state == nil, progress.streak == 0, progress.silentSince == nil {
                    continue
                }
                let host = hostHash(of: check, in: entry)
                hosts.insert(host)
                if progress.silentSince != nil { silent.insert(host) }
            }
        }
        let isOn = silent.count >= Node.silentHostsMin && silent.count * 2 > hosts.count
        if isOn != doubt.isOn {
            effects.append(.note(.doubtChanged(isOn: isOn, silent: silent.count, of: hosts.count)))
        }
        doubt = Doubt(isOn: isOn, until: now + Duration.second)
        return isOn
    }
}
