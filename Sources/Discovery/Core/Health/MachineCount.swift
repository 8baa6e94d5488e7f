/// A walk through all checks that finds the mass time-outs, spread over several steps.
struct MachineCount {
    private(set) var result = MassTimeouts.Count()
    /// The listed instances with declared checks whose state is in question.
    private(set) var suspected = BitSet()
    private var position = 0
    /// The machines that have been probed ahead of their time; nil if none are to be.
    private var probed: Set<UInt64>?
    private let sampled: Instant
    private let ceiling: TimeSpan

    /// `sampled`: as in `MassTimeouts`.
    init(probes: Bool, sampled: Instant, ceiling: TimeSpan) {
        (probed, self.sampled, self.ceiling) = (probes ? [] : nil, sampled, ceiling)
    }

    /// Returns whether the count is complete.
    mutating func advance(
        _ table: CheckTable, _ direct: inout DirectChecker, _ indirect: IndirectChecker,
        _ heartbeats: Heartbeats, work: inout Int, at now: Instant
    ) -> Bool {
        for index in table.entries.indices.dropFirst(position).prefix(work) {
            (position, work) = (index + 1, work - 1)
            guard let entry = table.entries[index], !entry.isImplicit else { continue }
            let suspicion = indirect[index]
            suspected[index] = suspicion != nil && !entry.isOut
            guard entry.isCounted else { continue }
            if probed?.count ?? .max < MassTimeouts.sampleSize, entry.isOwnCheck, entry.hasProbe,
                suspicion == nil, probed?.insert(entry.machine).inserted == true
            {
                direct.requireRuns(of: index, entry, since: now, at: now)
            }
            add(entry, suspicion, at: now) { [sampled] in
                direct.isLate(index, entry, since: sampled, heartbeats, at: now)
            }
        }
        return position == table.entries.count
    }

    private mutating func add(
        _ entry: CheckedInstance, _ suspicion: Suspicion?, at now: Instant, isLateHere: () -> Bool?
    ) {
        let agreement = suspicion?.agreement
        // What went out by itself long ago is no sign of anything. What went out during a mass
        // time-out is part of it up to the ceiling.
        let isOfMass = entry.timeout?.isOfMass == true || agreement?.isOfMass == true
        let outFor = now - (entry.outSince ?? agreement?.outSince ?? now)
        if outFor >= (isOfMass ? ceiling : Timeout.settlingTime) { return }
        let isLate =
            if let statuses = suspicion?.statuses, !statuses.isEmpty {
                agreement != nil || statuses.contains(.pending)
            } else {
                isLateHere()
            }
        result.add(entry, timesOut: agreement != nil, isLate: isLate)
    }
}
