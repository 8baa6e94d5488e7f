internal import DiscoveryProtocolKit

/// The status and headers of bilibili nodes: HTTP 200 whatever the outcome, because kratos v2 takes
/// any other status for a success.
enum NativeHeads {
    static let trace: HTTPHeader = ("Kratos-Trace-Id", "")

    static func status(_ code: Int) -> HTTPHeader { ("Kratos-Status-Code", "\(code)") }

    static func head(code: Int) -> ResponseHead {
        switch code {
        case 0: success
        case -304: unchanged
        default: failures[code] ?? make(code)
        }
    }

    private static let success = make(0)
    private static let unchanged = make(-304)
    private static let failures = Dictionary(
        uniqueKeysWithValues: [-400, -403, -404, -409, -500, -503].map { ($0, make($0)) })

    private static func make(_ code: Int) -> ResponseHead {
        // bilibili nodes send no `Kratos-Status-Code` if they cannot read the parameters.
        ResponseHead(
            status: 200, contentType: ResponseHead.json,
            headers: code == -400 ? [trace] : [status(code), trace], code: .outcome(code))
    }
}
