import TestSupport

/// A run of the program with exactly these environment variables.
struct FinishedCommand {
    let code: Int32
    let output: String
    let errors: String

    init(_ words: [String], _ environment: [String: String] = [:], program: String? = nil) throws {
        let child = try ChildProcess(
            program ?? ChildProcess.discovery(), words, environment: environment)
        guard case .exited(let code) = child.waitForEnd(within: 20) else {
            throw Failure("it does not end: \(words)")
        }
        (self.code, output, errors) = (code, child.output.text, child.errors.text)
    }
}

extension NodeProcess {
    var clientAddress: String { "127.0.0.1:\(port)" }
}
