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
            "there is no parameter addr"
        ),
        (.register, key + "&addrs=x&status=UP", "status must be 1 (up) or 2 (waiting), got UP"),
        (.register, key + "&addrs=x&status=1\n", "status must be 1 (up) or 2 (waiting), got 1?"),
        (.register, #"{"zone":"z"}"#, "JSON needs Content-Type: application/json"),
        (.register, #" {"zone":"z"}"#, "JSON needs Content-Type: application/json"),
        (.set, key + "&stauts=2", "there is no parameter stauts"),
        (.set, key + "&the_status_of_this_host=2", "no parameter ...tus_of_this_host"),
        (.drain, key + "&Seconds=5&reason=x", "no parameter Seconds"),
    ])
    func `a rejection names its cause`(route: Route, body: String, end: String) {
        let request = Request(route, body: body, type: "application/x-www-form-urlencoded")
        #expect(refusal(request)?.hasSuffix(end) == true)
    }

    @Test func `JSON in UTF-16 is refused as not UTF-8`() {
        let body: [UInt8] = [0xFF, 0xFE, 0x7B, 0, 0x7D, 0]
        let error = #expect(throws: Rejection.self) { try JSONTree.read(body.span, "the body") }
        #expect(error?.message.hasSuffix("got bytes that are not UTF-8") == true)
    }

    @Test func `an update skips a byte order mark and other parameters, unless it has no more`() {
        let start = "\u{FEFF}" + #"{"env":"e","zone":"z","appid":"a","hostname":"h","metdata":1"#
        let type = "application/json"
        #expect(refusal(Request(.set, body: start + #","status":2}"#, type: type)) == nil)
        #expect(
            refusal(Request(.set, body: start + "}", type: type))
                == "the request sets no status and no metadata; there is no parameter metdata")
    }
}
