package import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// The standard output of a command. Writing throws once the reader has gone.
package enum CommandOutput {
    private static let brokenPipe = 128 + SIGPIPE

    /// Lines for people. Nodes and providers choose parts of them, so characters that could control
    /// the terminal are replaced.
    package static func show(_ lines: [String]) throws(CommandFailure) {
        for line in lines { try write(line: Message.shown(line)) }
    }

    /// The same on the standard error.
    package static func note(_ line: String) {
        StandardStream.error.write(line: Message.shown(line))
    }

    /// The text and a line feed. Throws if not all of it could be written.
    package static func write(line: String, to stream: StandardStream = .output)
        throws(CommandFailure)
    {
        var rest = Message.escapingControls(Array((line + "\n").utf8))[...]
        while true {
            rest = writeAll(rest, to: stream.rawValue)
            if rest.isEmpty { return }
            switch errno {
            case EAGAIN:
                var out = pollfd(fd: stream.rawValue, events: Int16(POLLOUT), revents: 0)
                _ = unsafe poll(&out, 1, -1)
            // The reader has gone. The command ends without a message, as if SIGPIPE had ended it.
            case EPIPE: throw .ended(brokenPipe)
            default:
                throw .broken(
                    "cannot write to the standard \(stream): \(TextFileError.lastOfSystem)")
            }
        }
    }
}
