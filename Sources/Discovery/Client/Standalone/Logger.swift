#if !Integrations
#if canImport(Darwin)
internal import Darwin
#elseif canImport(Musl)
internal import Musl
#else
internal import Glibc
#endif

/// The client's log without swift-log: one line for each warning and each error.
///
/// This type must not be public, because a program that used it would not compile with the trait.
package struct Logger: Sendable {
    typealias Metadata = KeyValuePairs<String, String>

    let write: @Sendable (_ line: String) -> Void

    package static let standardError = Logger(write: writeToStandardError)

    func debug(_: StaticString, metadata: @autoclosure () -> Metadata) {}
    func info(_: StaticString, metadata: @autoclosure () -> Metadata) {}
    func notice(_: StaticString, metadata: @autoclosure () -> Metadata) {}

    func warning(_ message: StaticString, metadata: Metadata = [:]) {
        log("WARNING", message, metadata)
    }

    func error(_ message: StaticString, metadata: Metadata = [:]) {
        log("ERROR", message, metadata)
    }

    private func log(_ level: String, _ message: StaticString, _ metadata: Metadata) {
        let fields = metadata.map { " \($0.key)=\"\(Self.escaped($0.value))\"" }.joined()
        write("\(timestamp()) \(level) discovery.client: \(message)\(fields)\n")
    }

    /// Values come from users and from the network, so a value must end no field and no line.
    private static func escaped(_ value: String) -> String {
        value.unicodeScalars.map { scalar in
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator:
                scalar.escaped(asASCII: true)
            default: scalar == "\"" || scalar == "\\" ? "\\\(scalar)" : String(scalar)
            }
        }.joined()
    }
}

/// One system call keeps the lines of two threads apart. A failure cannot be reported anywhere.
private func writeToStandardError(_ line: String) {
    _ = unsafe write(STDERR_FILENO, line, line.utf8.count)
}

/// Like `2026-01-02T03:04:05Z`.
private func timestamp() -> String {
    var now = time(nil)
    var parts = unsafe tm()
    unsafe gmtime_r(&now, &parts)
    var text = [UInt8](repeating: 0, count: 32)
    let count = unsafe strftime(&text, text.count, "%FT%TZ", &parts)
    return String(decoding: text[..<count], as: UTF8.self)
}
#endif
