import TestSupport

/// Runs the commands of the real program.
enum Command {
    struct Ended {
        let code: Int32
        let output: String
        let errors: String

        var lines: [String] { output.split(separator: "\n").map(String.init) }
    }

    static let place = ["--env", NodeProcess.env, "--zone", NodeProcess.zone]

    static func start(
        _ words: [String], _ node: NodeProcess? = nil, input: String = "/dev/null",
        token: String = "", variables: [String: String] = [:]
    ) throws -> ChildProcess {
        var environment = ["PATH": "/usr/sbin:/usr/bin:/bin", "DISCOVERY_TOKEN": token]
        environment.merge(variables) { $1 }
        if let node { environment["DISCOVERY_NODES"] = "127.0.0.1:\(node.port)" }
        return try ChildProcess(
            try ChildProcess.discovery(), words, environment: environment, input: input)
    }

    /// `input`: path of what it reads.
    static func run(
        _ words: [String], _ node: NodeProcess? = nil, input: String = "/dev/null",
        token: String = ""
    ) throws -> Ended {
        let child = try start(words, node, input: input, token: token)
        guard case .exited(let code) = child.waitForEnd(within: 20) else {
            throw Failure("it does not end: \(words)")
        }
        return Ended(code: code, output: child.output.text, errors: child.errors.text)
    }
}
