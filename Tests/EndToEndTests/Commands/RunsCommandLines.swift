import Testing

@testable import ProcessSupport

/// A suite that gives commands as lines of words.
protocol RunsCommandLines {}

extension RunsCommandLines {
    /// Returns the output and the errors, with runs of spaces as one space.
    @discardableResult
    func run(_ line: String, _ node: NodeProcess, code: Int32 = 0) throws -> String {
        let ended = try Command.run(
            line.split(separator: " ").map(String.init), node)
        #expect(ended.code == code, "\(line): \(ended.errors)")
        return (ended.output + ended.errors).split(separator: " ").joined(separator: " ")
    }
}
