import TestSupport
import Testing

/// `discovery forward`, with its own port.
struct ForwarderProcess {
    let child: ChildProcess
    let port: UInt16

    init(
        to nodes: [String], listen: String = "127.0.0.1:0", flags: [String] = [],
        environment: [String: String] = [:], program: String? = nil
    ) throws {
        child = try ChildProcess(
            try program ?? ChildProcess.discovery(),
            ["forward", "--listen", listen, "--server", nodes.joined(separator: ",")] + flags,
            environment: environment)
        let begin = "forwarding 127.0.0.1:"
        port = try #require(
            child.errors.wait(within: 10) { lines in
                lines.first { $0.hasPrefix(begin) }.flatMap {
                    UInt16($0.dropFirst(begin.count).prefix { $0.isNumber })
                }
            })
    }
}
