/// Tells a deployment whether the checks of its new instances have passed. Only a failure is
/// replicated, so the node asks for an indirect check.
extension HealthMonitor {
    /// For one request. A later request asks about further instances.
    private static let askedMax = 256

    /// The instances that fail, or have not passed since their registration. An instance that has
    /// been registered for long enough would have been reported if it failed. The request also
    /// starts the checks of up to `askedMax` new instances.
    mutating func unchecked(among members: [ZoneGroup.Member], in step: borrowing Step)
        -> [Instance]
    {
        var (found, askedCount) = ([Instance](), 0)
        for member in members {
            guard let index = table.index(of: member.slot) else { continue }
            let entry = table[index]
            if entry.state == .critical || entry.hasUnconfirmedReport {
                found.append(member.instance)
            } else if entry.hasProbe, !entry.isImplicit,
                entry.lastAnswer < entry.learnedOfRegistration,
                step.wall - member.instance.registered < entry.detectionTime
            {
                found.append(member.instance)
                askedCount += 1
                guard askedCount <= Self.askedMax else { continue }
                indirect.requireAnswer(of: index, since: entry.learnedOfRegistration, at: step.now)
            }
        }
        return found
    }
}
