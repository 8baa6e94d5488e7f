import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct HTTPDateTests {
    @Test(arguments: [
        ("Thu, 01 Jan 1970 00:00:00 GMT", 0), ("Sun, 06 Nov 1994 08:49:37 GMT", 784_111_777),
        ("Thu, 29 Feb 2024 12:00:00 GMT", 1_709_208_000),
        ("Thu, 31 Dec 2026 23:59:60 GMT", 1_798_761_600),
        ("Fri, 11 Apr 2262 23:47:16 GMT", 9_223_372_036),
    ])
    func `a date is read to the second`(text: String, seconds: Int64) {
        #expect(HTTPDate.read(text)?.nanoseconds == seconds * 1_000_000_000)
    }

    @Test(arguments: [
        "", "Sun, 06 Nov 1994 08:49:37 GM", "Sun, 06 Nov 1994 08:49:37 UTC",
        "Sun, 00 Nov 1994 08:49:37 GMT", "Sun, 06 Nov 1994 24:00:00 GMT",
        "Sunday, 06-Nov-94 08:49:37 GMT", "Fri, 31 Dec 9999 23:59:59 GMT", "Sun, 06 Nov 19é4",
    ])
    func `what is no date, or out of range, is none`(text: String) {
        #expect(HTTPDate.read(text) == nil)
    }
}
