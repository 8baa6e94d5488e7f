package import DiscoveryCommandLine
internal import DiscoveryPlatform
package import DiscoveryWire

/// Why a command failed. Scripts tell the reasons apart by the exit code.
package enum CommandFailure: Error, Equatable, CustomStringConvertible {
    /// The command has a result, and it is "no": there is no such app or instance, two nodes
    /// differ, a cluster has problems, or a wait has timed out.
    case negative(String)
    /// The registry refused the request.
    case refused(code: ResultCode, message: String)
    /// The command could not tell: a node that it needs does not respond, or a list is incomplete.
    case inconclusive(String)
    /// A problem on this side: a file, a setting, or the command itself.
    case broken(String)
    /// The command ends with this exit code and no message: that of the program it ran, or of a
    /// broken pipe.
    case ended(Int32)

    var exitCode: ExitCode {
        switch self {
        case .negative: ExitCode(1)
        case .refused: ExitCode(2)
        case .inconclusive: ExitCode(3)
        case .broken: ExitCode(4)
        case .ended(let code): ExitCode(code)
        }
    }

    package var description: String {
        switch self {
        case .negative(let what), .inconclusive(let what), .broken(let what): what
        case .ended: ""
        case .refused(let code, let message): "the registry answered \(code): \(message)"
        }
    }

    /// Whether a command that follows the registry gives up. Once it `hasWorked`, only a wrong
    /// request does that: permissions may come back. A refusal by HTTP itself may be a proxy's.
    func endsFollower(hasWorked: Bool) -> Bool {
        switch self {
        case .inconclusive: false
        case .refused(let code, _): hasWorked ? code == .invalid : code.isFinal
        case .negative, .broken, .ended: true
        }
    }

    func tell() {
        for line in description.split(separator: "\n") { CommandOutput.note(String(line)) }
    }

    /// The last part of the help text of all commands that have these exit codes.
    static let exitCodes = """
        EXIT CODES
          0 done   1 no such app or instance   2 refused by the registry
          3 a node does not respond   4 a file or setting is wrong   64 wrong usage
        """
}

/// A command that asks nodes. If it fails, it prints why and ends with the exit code of the
/// failure.
package protocol ClientCommand: ParsableCommand {
    func carryOut() throws(CommandFailure)
}

extension ClientCommand {
    package func run() throws {
        do throws(CommandFailure) {
            try carryOut()
        } catch {
            error.tell()
            throw error.exitCode
        }
    }
}
