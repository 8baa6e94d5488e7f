/// What nodes observe of an instance without changing its version. Each kind has buckets of its
/// own, in this order, so that a large outage costs nothing while the nodes agree on it.
enum ObservationKind: Int, CaseIterable {
    /// The last report of the checks is not a pass.
    case report
    case crash
    case overdue

    static let bucketCount = allCases.count * SlotDigests.bucketCount

    /// Positions among the buckets of all observations.
    var buckets: Range<Int> {
        rawValue * SlotDigests.bucketCount..<(rawValue + 1) * SlotDigests.bucketCount
    }

    static func of(bucket: Int) -> ObservationKind { allCases[bucket / SlotDigests.bucketCount] }
}

extension RecordSource {
    /// The buckets of observations come behind those of the traffic rules.
    var firstObservationBucket: Int { registry.bucketCount + 1 + RuleTable.trafficBuckets.count }

    var observationTotals: [UInt64] { ObservationKind.allCases.map { self[$0].total } }
    var observationDigests: [UInt64] { ObservationKind.allCases.flatMap { self[$0].buckets } }

    subscript(observation: ObservationKind) -> SlotDigests {
        switch observation {
        case .report: checks.reports
        case .crash: crashReports.digests
        case .overdue: leases.overdue
        }
    }

    func slots(observedIn bucket: Int) -> [Slot] {
        self[.of(bucket: bucket)].slots(in: bucket % SlotDigests.bucketCount)
    }
}
