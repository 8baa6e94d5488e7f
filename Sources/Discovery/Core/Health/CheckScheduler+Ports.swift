/// Crash detection for permanent instances without checks. No hang-up or late renewal can raise a
/// suspicion of them, so they get an implicit TCP check, with an owner like any other. Only a port
/// that was open and now refuses counts, and only until it accepts again.
extension CheckScheduler {
    func mayProbe(_ entry: CheckedInstance) -> Bool {
        let source = entry.source.address(at: origin)
        func half(_ bytes: ArraySlice<UInt8>) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }
        let target = Array("tcp://\(entry.checks[0].authority)".utf8)
        return probeRule?(target, (half(source.prefix(8)), half(source.suffix(8)))) == true
    }

    /// Nil for the usual interval. A new instance may not listen yet, and a first refusal is
    /// followed up at once.
    func portInterval(of entry: CheckedInstance, isNew: Bool) -> Int64? {
        if entry.progress[0].streak > 0 { return 250 * Duration.millisecond }
        return entry.progress[0].outcome != .passed && isNew ? 3 * Duration.second : nil
    }

    /// The first report, of a pass, lets all nodes know that the port was open.
    mutating func reportPort(of index: Int, in step: inout Step) {
        let entry = table[index]
        switch (entry.progress[0].outcome, entry.latest?.health.state) {
        case (.passed, nil), (.passed, .critical): report(.passing, .none, of: index, in: &step)
        case (.failed, .passing):
            step.journal.statistics.crashes += 1
            report(.critical, .portRefuses(entry.checks[0].port), of: index, in: &step)
        // With crash detection turned off, nothing else would end the state.
        case (.skipped, .critical)
        where !entry.source.isOfOtherNode(than: origin) && !mayProbe(entry):
            report(.passing, .none, of: index, in: &step)
        default: break
        }
    }
}

extension NodeStatistics {
    mutating func countProbe(_ outcome: CheckOutcome) {
        switch outcome {
        case .passed, .warned: probesOpen += 1
        case .failed: probesRefused += 1
        case .silent, .skipped: probesUnknown += 1
        }
    }
}
