package import DiscoveryHTTP
package import DiscoveryWire

/// What a client of the native API has asked for by HTTP's own headers. Nodes and `forward` make
/// every response as a bilibili node would, with HTTP 200, and then adapt it here.
package struct NativeConventions: Sendable {
    package static let cacheControl: Headers.Field = ("Cache-Control", "private, no-cache")
    package static let vary: Headers.Field = ("Vary", "Prefer")

    private let route: Route
    private let wantsStatus: Bool
    /// The timestamp in `If-None-Match`; 0 if there is none.
    private let known: Int64

    /// Nil if every response goes as it is.
    @inline(__always)
    package init?(of request: borrowing Request, to route: Route) {
        let preferences = request.preferences
        self.route = route
        wantsStatus = preferences.wantsStatus || route.hasTag && preferences.waitSeconds != nil
        known = route.hasTag ? request.knownTimestamp : 0
        if !wantsStatus, known == 0 { return nil }
    }

    /// `code`: that of the body. A poll's -304 is no error, and keeps HTTP 200.
    package func adapt(_ head: ReplyHead, code: Int) -> ReplyHead {
        if showsError(code) { return ReplyHead(head, status: -code, reason: "Error") }
        guard known > 0, case let tag = ListTag.text(of: known),
            code == -304 || head.headers["ETag"] == tag
        else { return head }
        var headers = head.headers
        headers["Content-Type"] = nil
        headers["Content-Encoding"] = nil
        headers["ETag"] = tag
        headers["Cache-Control"] = Self.cacheControl.value
        headers["Vary"] = Self.vary.value
        return ReplyHead(
            status: 304, reason: "Not Modified", contentType: "", headers: headers.fields)
    }

    /// The body of an error, with a sentence where a bilibili node only repeats the code. Nil if
    /// the body stays as it is.
    package func explain(_ body: @autoclosure () -> [UInt8], code: Int) -> [UInt8]? {
        guard showsError(code) else { return nil }
        let (start, bytes) = (#"{"code":\#(code),"message":"#, body())
        let bare = start + #""\#(code)""#
        guard bytes.starts(with: bare.utf8) else { return nil }
        let sentence = code == -404 ? route.absence : "the node has refused with the code \(code)"
        return Array((start + JSONTree.text(sentence).json).utf8) + bytes[bare.utf8.count...]
    }

    private func showsError(_ code: Int) -> Bool { wantsStatus && (-599 ... -400).contains(code) }
}

extension Request {
    /// The timestamp of the client's list, by `If-None-Match`; 0 if it has none.
    package var knownTimestamp: Int64 {
        withHeader("If-None-Match") { value in
            if let value { ListTag.latest(in: value) } else { 0 }
        }
    }
}

extension Request {
    /// Blademaster is the HTTP client of the Go SDK, and of kratos before 2.0.
    package var isOfBlademaster: Bool {
        withHeader("User-Agent") {
            $0?.extracting(first: "blademaster".utf8.count).holds("blademaster") == true
        }
    }
}
