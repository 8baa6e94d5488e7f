import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite struct BuildNoticeTests {
        @Test func `an unoptimised node says that it is not for benchmarks`() throws {
            #expect(try NodeProcess().child.errors.text.contains("neither for benchmarks"))
        }
    }
}
