import Glibc

/// The environment variables of this process.
package enum Environment {
    /// Without the white space around it. Nil if it is not set, or empty.
    package static subscript(_ name: String) -> String? {
        guard let value = unsafe getenv(name) else { return nil }
        let text = unsafe String(cString: value).drop { $0.isWhitespace }
        let end = text.lastIndex { !$0.isWhitespace }
        return end.map { String(text[...$0]) }
    }
}
