extension Request {
    /// Whether the client has sent `Prefer: http-status` (RFC 7240), and so wants an error's code
    /// as the HTTP status too.
    @inline(__always)
    package var prefersStatus: Bool {
        let isUsual = withHeader("Prefer") { value -> Bool? in
            guard let value else { return nil }
            let usual = Self.statusPreference
            return value.count == usual.count && usual.indices.allSatisfy { value[$0] == usual[$0] }
        }
        return isUsual.map { $0 || listsStatusPreference } ?? false
    }

    private static let statusPreference = Array("http-status".utf8)

    private var listsStatusPreference: Bool {
        allHeaders.fields.filter { $0.name.lowercased() == "prefer" }
            .flatMap { $0.value.lowercased().split(separator: ",") }
            .contains { $0.split(whereSeparator: " \t;=".contains).first == "http-status" }
    }
}

extension ReplyHead {
    /// The head for a client that `prefersStatus`. The code -304 is no error, and keeps its body.
    package func showing(code: Int) -> ReplyHead {
        guard status == 200, (-599 ... -400).contains(code) else { return self }
        return ReplyHead(
            status: -code, reason: "Error", contentType: "", headers: fields, closes: closes)
    }
}
