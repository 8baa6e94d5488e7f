internal import DiscoveryCore
internal import DiscoveryStore
internal import DiscoveryWire

extension Backup.Outcome {
    func show(
        _ what: String, in folder: String, hasActions: Bool = true, notes further: [String] = [],
        _ format: OutputOptions
    ) throws(CommandFailure) {
        var written = stored ?? Transaction(time: .epoch)
        if !hasActions { written.rows.removeAll { $0.record?.trafficRule != nil } }
        var notes = kept.map { ["the former store is \(folder)/\($0)"] } ?? []
        if unreadableCount > 0 {
            notes.append(
                "\(unreadableCount) rows are damaged or of a later release, "
                    + "and kept in the table unreadable")
        }
        notes += further
        if format.json { return try format.show(written.counts.adding(["notes": .texts(notes)])) }
        for line in ["\(what): \(written.summary)"] + notes { try CommandOutput.write(line: line) }
    }
}
