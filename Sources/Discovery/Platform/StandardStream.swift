import Glibc

/// The two standard streams that a program writes to.
package enum StandardStream: Int32, Sendable {
    /// For what a command was asked to print.
    case output = 1
    /// For the log and for errors.
    case error = 2

    /// Bytes that cannot be written are lost, so this is only for logs and warnings.
    package func write(_ bytes: [UInt8]) { _ = writeAll(bytes[...], to: rawValue) }

    /// Writes the text and a line feed.
    package func write(line: String) {
        write(Array(line.utf8) + [UInt8(ascii: "\n")])
    }
}

/// Writes with one system call if the system takes the bytes at once, so that lines of two threads
/// do not mix. Returns the bytes that could not be written; `errno` then has the cause.
package func writeAll(_ bytes: ArraySlice<UInt8>, to file: Int32) -> ArraySlice<UInt8> {
    var rest = bytes
    while !rest.isEmpty {
        let written = unsafe rest.withUnsafeBytes { unsafe write(file, $0.baseAddress, $0.count) }
        if written < 0, errno == EINTR { continue }
        guard written > 0 else { break }
        rest = rest.dropFirst(written)
    }
    return rest
}
