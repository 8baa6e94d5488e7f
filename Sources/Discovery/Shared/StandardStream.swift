import Glibc

/// The two standard streams that a program writes to.
package enum StandardStream: Int32, Sendable {
    /// For what a command was asked to print.
    case output = 1
    /// For the log and for errors.
    case error = 2

    /// Writes all the bytes, with one system call if the system takes them at once, so that lines
    /// of two threads do not mix. Bytes that cannot be written are lost, because there is nowhere
    /// to report them.
    package func write(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let written = unsafe rest.withUnsafeBytes { bytes in
                unsafe Glibc.write(rawValue, bytes.baseAddress, bytes.count)
            }
            if written < 0, errno == EINTR { continue }
            guard written > 0 else { return }
            rest = rest.dropFirst(written)
        }
    }

    /// Writes the text and a line feed.
    package func write(line: String) {
        write(Array(line.utf8) + [UInt8(ascii: "\n")])
    }
}
