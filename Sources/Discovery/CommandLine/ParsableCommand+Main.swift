internal import DiscoveryPlatform
internal import Glibc

/// What a program prints at its end, and its exit code.
package struct Ending {
    package var code: ExitCode
    package var output: String?
    package var error: String?
}

extension ParsableCommand {
    /// A command that only has subcommands shows its help.
    package func run() throws { throw TextRequest.help }

    /// Runs the command that the program's arguments name.
    package static func main() {
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            var command = try parseAsRoot(arguments) {
                StandardStream.error.write(line: "warning: \($0)")
            }
            try command.run()
        } catch {
            let ending = ending(of: arguments, after: error, columns: terminalColumns())
            // A man page or a script that is cut short must not pass for a whole one.
            if let text = ending.output, unsafe puts(text) < 0 || fflush(nil) != 0 {
                unsafe perror("Error: cannot write the output")
                exit(ExitCode.failure.rawValue)
            }
            if let text = ending.error { StandardStream.error.write(line: text) }
            exit(ending.code.rawValue)
        }
    }

    /// The command or subcommand that the arguments name, with valid values.
    package static func parseAsRoot(
        _ arguments: [String], warn: @escaping (String) -> Void = { _ in }
    ) throws -> any ParsableCommand {
        let (node, rest) = CommandNode(root: self).descend(arguments[...])
        return try Parser(node: node, warn: warn).parse(rest)
    }

    /// How the program ends if parsing the arguments, or running their command, has thrown `error`.
    package static func ending(
        of arguments: [String], after error: any Error, columns: Int = 80
    ) -> Ending {
        let node = CommandNode(root: self).descend(arguments[...]).node
        switch error {
        case let code as ExitCode:
            return Ending(code: code)
        case let request as TextRequest:
            return Ending(code: .success, output: request.text(about: node, columns: columns))
        case is ValidationError:
            let text = """
                Error: \(error)
                Usage: \(HelpPage(node: node).synopsis)
                  See '\(node.fullName) --help' for more information.
                """
            return Ending(code: .validationFailure, error: text)
        default:
            return Ending(code: .failure, error: "Error: \(error)")
        }
    }

    /// The help of this command, as if the command were a program.
    package static func helpMessage(columns: Int = 80) -> String {
        HelpPage(node: CommandNode(root: self), columns: columns).text
    }
}

private func terminalColumns() -> Int {
    if let columns = Environment["COLUMNS"].flatMap({ Int($0) }), columns > 0 { return columns }
    var size = winsize()
    let isTerminal = unsafe ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0
    return isTerminal && size.ws_col > 0 ? Int(size.ws_col) : 80
}
