import Testing

@testable import DiscoveryWire

/// What people are told of the mistakes that they type into requests.
@Suite struct TypingTests {
    private static let key = "env=e&zone=z&appid=a&hostname=h"

    @Test(arguments: [
        ("{", "1, column 2: expected a key in double quotes, got the end of the text"),
        (#"{"a":"b"}}"#, "1, column 10: expected the end of the text, got }"),
        (#"{"a":"b"]"#, "1, column 9: expected a comma or }, got ]"),
        ("{\"a\":1\r\n \"b\":\"secret\"}", #"2, column 2: expected a comma or }, got "b""#),
        (#"{"é" "b"}"#, #"1, column 6: expected a colon, got "b""#),
        ("{a:1}", "1, column 2: expected a key in double quotes, got a"),
        ("{“a”:1}", "1, column 2: expected a key in double quotes, got “a”"),
        ("{\"a\":1,\n}", "2, column 1: expected a key in double quotes, got }"),
        ("{\"a\":\"\\t\n}", "1, column 9: expected a closing double quote, got a line end"),
        (
            "{\"a\":\"\u{1}",
            "1, column 7: expected a closing double quote, got the character U+0001"
        ),
        ("{\u{A0}}", "1, column 2: expected a key in double quotes, got the character U+00A0"),
        (#"{"a":"C:\x"}"#, #"1, column 10: expected an escape like \n, or \\ for a backslash"#),
        (#"{"a":True}"#, "1, column 6: expected a string in double quotes, a number, true, false"),
        ("{\0}\0", "1, column 2: expected a key in double quotes, got the character U+0000"),
    ])
    func `a mistake in JSON has its place, and what was expected`(text: String, place: String) {
        let body = refusal(Request(.register, body: text, type: "application/json"))
        #expect(body?.hasPrefix("the body is not valid JSON: line \(place)") == true)
        let metadata = refusal(.plain(.set, Self.key + "&metadata=" + text))
        #expect(metadata?.hasPrefix("metadata is not valid JSON: line \(place)") == true)
    }

    @Test(arguments: [
        (
            Route.register, key + "&status=1&addr=x",
            "there is no parameter addr, did you mean addrs?"
        ),
        (.register, key + "&addrs=x&status=UP", "status must be 1 (up) or 2 (waiting), got UP"),
        (.register, key + "&addrs=x&status=1\n", "line break, which is part of its last value"),
        (.register, #"{"zone":"z"}"#, "which needs Content-Type: application/json"),
        (.set, key + "&stauts=2", "there is no parameter stauts, did you mean status?"),
        (.drain, key + "&Seconds=5&reason=x", "no parameter Seconds, did you mean seconds?"),
    ])
    func `a rejection names the slip`(route: Route, body: String, end: String) {
        let request = Request(route, body: body, type: "application/x-www-form-urlencoded")
        #expect(refusal(request)?.hasSuffix(end) == true)
    }

    @Test func `the registration of a bilibili node has no slip`() {
        let body = Array((Self.key + "&dirty_timestamp=1&reg_timestamp=1").utf8)
        #expect(TypingSlip.find(query: Span(), body: body.span, type: .form, WireLimits()) == nil)
    }

    @Test func `a byte order mark and other parameters are skipped`() {
        let body = "\u{FEFF}" + #"{"env":"e","zone":"z","appid":"a","hostname":"h","other":1}"#
        #expect(refusal(Request(.set, body: body, type: "application/json")) == nil)
        let misspelt = body.replacing("other", with: "metdata")
        let message = refusal(Request(.set, body: misspelt, type: "application/json"))
        #expect(message?.hasSuffix("did you mean metadata?") == true)
    }
}
