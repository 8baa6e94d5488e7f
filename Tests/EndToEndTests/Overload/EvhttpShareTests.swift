import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests.UnderLoad {
    @Suite(.withBothEngines) struct EvhttpShareTests {
        /// The smallest budget gives evhttp 4 MB.
        @Test func `more polls than evhttp's share has room for are all held and woken`() throws {
            let count = 1_900
            OpenFiles.raiseLimit()
            let node = try NodeProcess("limits.memory_megabytes = 64")
            #expect(try node.register("a").code == 0)
            let latest = try node.latest()
            let polls = try (0..<count).map { _ in try node.hold(latest: latest) }
            #expect(try node.holds(count))
            #expect(try node.register("b").code == 0)
            #expect(try polls.allSatisfy { try $0.reply().code == 0 })
            let notes = node.child.errors.lines.count { $0.contains("use the direct engine") }
            #expect(notes == (BothEngines.isDirect ? 0 : 1))
        }
    }
}
