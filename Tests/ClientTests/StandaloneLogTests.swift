#if !Integrations
import Testing

@testable import DiscoveryClient

@Suite struct StandaloneLogTests {
    @Test func `the log has warnings and errors, and a value forges no line`() async {
        let (lines, sink) = AsyncStream.makeStream(of: String.self)
        let logger = Logger {
            sink.yield($0.replacing(/^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ/, with: ""))
        }
        logger.notice("quiet", metadata: [:])
        logger.warning("first")
        logger.error("second", metadata: ["appid": "店\r\n\u{1B}\u{2028}\\\" a=\""])
        sink.finish()
        let value = #""店\r\n\u{1B}\u{2028}\\\" a=\"""#
        #expect(
            await lines.reduce("", +)
                == " WARNING discovery.client: first\n"
                + " ERROR discovery.client: second appid=\(value)\n")
    }
}
#endif
