/// The importer's lines on stderr. Every round meets the same problems again.
struct ImportLog {
    private var reported: Set<String> = []
    private var failure: CommandFailure?

    private static let reportedMax = 10_000

    mutating func reportOnce(_ problem: String) {
        if reported.count >= Self.reportedMax { reported = [] }
        if reported.insert(problem).inserted { write(problem) }
    }

    mutating func noteFailure(_ new: CommandFailure) {
        if exchange(&failure, with: new) == new { return }
        write("\(new.description.split(separator: "\n").joined(separator: "; ")); trying again")
    }

    mutating func noteSuccess() { if failure.take() != nil { write("the import goes on") } }

    private func write(_ line: String) { CommandOutput.note(line) }
}
