/// Crash detection for permanent instances without checks. No hang-up or late renewal can raise a
/// suspicion of them, so they get an implicit TCP check, with an owner like any other. Only a port
/// that was open and now refuses counts, and only until it accepts again.
extension Check {
    /// Nil if no address has a port.
    static func implicit(for addresses: [[UInt8]]) -> Check? {
        do throws(Malformed) {
            var check = try Check(Array("tcp interval=30s".utf8), addresses: addresses)
            check.isImplicit = true
            return check
        } catch {
            return nil
        }
    }
}

extension Node {
    func mayProbe(_ entry: CheckedInstance) -> Bool {
        let source = address(in: entry.source)
        func half(_ bytes: ArraySlice<UInt8>) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }
        let target = Array("tcp://\(entry.checks[0].authority)".utf8)
        return probeRule?(target, (half(source.prefix(8)), half(source.suffix(8)))) == true
    }

    /// Nil for the usual interval. A new instance may not listen yet, and a first refusal is
    /// followed up at once.
    func crashProbeInterval(of entry: CheckedInstance, isNew: Bool) -> Int64? {
        if entry.progress[0].streak > 0 { return 250 * Duration.millisecond }
        return entry.progress[0].outcome != .passed && isNew ? 3 * Duration.second : nil
    }

    /// The first report, of a pass, tells all nodes that the port was open.
    mutating func reportPort(of index: Int, at now: Moment) {
        let entry = checks[index]
        switch (entry.progress[0].outcome, entry.latest?.health.state) {
        case (.passed, nil), (.passed, .critical): report(.passing, of: index, because: "", at: now)
        case (.failed, .passing):
            statistics.crashes += 1
            let reason = "port \(entry.checks[0].port) refuses connections"
            report(.critical, of: index, because: reason, at: now)
        // With crash detection turned off, nothing else would end the state.
        case (.skipped, .critical) where !isOfAnotherNode(entry.source) && !mayProbe(entry):
            report(.passing, of: index, because: "", at: now)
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
