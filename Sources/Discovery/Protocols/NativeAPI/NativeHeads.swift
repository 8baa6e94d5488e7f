internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The status and headers of bilibili nodes: HTTP 200 whatever the outcome, because kratos v2 takes
/// any other status for a success. Reads and errors also tell caches to ask again.
enum NativeHeads {
    static let trace: HTTPHeader = ("Kratos-Trace-Id", "")

    static func status(_ code: Int) -> HTTPHeader { ("Kratos-Status-Code", "\(code)") }

    static let written = make(0, [])
    static let read = make(0, [NativeConventions.cacheControl])
    /// For a poll with a schedule whose shape depends on the client's SDK.
    static let readBySDK = make(0, [NativeConventions.cacheControl, ("Vary", "User-Agent")])

    static func tagged(_ latest: Int64) -> ResponseHead {
        let tag = ("ETag", ListTag.text(of: latest))
        return make(0, [NativeConventions.cacheControl, NativeConventions.vary, tag])
    }

    /// `code`: any but 0.
    static func failed(_ code: Int) -> ResponseHead { failures[code] ?? makeFailure(code) }

    private static let failures = Dictionary(
        uniqueKeysWithValues: [-304, -400, -403, -404, -409, -500, -503].map {
            ($0, makeFailure($0))
        })

    private static func makeFailure(_ code: Int) -> ResponseHead {
        make(code, [NativeConventions.cacheControl, NativeConventions.vary])
    }

    private static func make(_ code: Int, _ others: [HTTPHeader]) -> ResponseHead {
        // bilibili nodes send no `Kratos-Status-Code` if they cannot read the parameters.
        ResponseHead(
            status: 200, contentType: ResponseHead.json,
            headers: (code == -400 ? [trace] : [status(code), trace]) + others, code: .outcome(code)
        )
    }
}
