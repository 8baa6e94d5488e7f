import DiscoveryBilibiliNodes
import DiscoveryCore
import Testing

/// Which version of the replication protocol a node of this project is sent.
struct NegotiationTests {
    private let question = Exchange.compare(digest: 5)
    private let same = PeerAnswer.Outcome.exchanged(.same(isComplete: true))

    /// A line to a node that has listed its versions, and has been sent the question.
    private func line(to version: ExchangeVersion) -> (TestLine, call: UInt64) {
        let line = TestLine()
        let call = line.call(question)
        line.answer(.answered(code: 0, nil), by: 2, speaking: version)
        return (line, call)
    }

    @Test(arguments: ExchangeVersion.allCases)
    func `a node is sent the highest version that it lists`(version: ExchangeVersion) {
        let (line, call) = line(to: version)
        #expect(line.contents == [.exchange(question, version)])
        line.answer(same, by: 2, speaking: version)
        #expect(line.take(call)?.version == version)
    }

    @Test func `an upgraded node is sent version 2 after its first response`() {
        let (line, _) = line(to: .v1)
        line.answer(same, by: 3, speaking: .v2)
        _ = line.call(question)
        #expect(line.contents == [.exchange(question, .v2)])
    }

    @Test func `a node that went back gets the refused message again in version 1`() {
        let (line, call) = line(to: .v2)
        line.answer(.refused("only version 1"))
        #expect(line.take(call) == nil && line.contents == [.exchange(question, .v1)])
        line.answer(same, by: 3)
        #expect(line.take(call)?.outcome == .answered(.same(isComplete: true)))
        _ = line.call(question)
        #expect(line.contents == [.exchange(question, .v1)])
    }

    @Test func `a node that lists version 2 and refuses it is reported with version 1`() {
        let (line, call) = line(to: .v2)
        line.answer(.refused("no"))
        line.answer(same, by: 2, speaking: .v2)
        #expect(line.take(call)?.version == .v1)
    }

    @Test func `a message that is refused in both versions is not sent a third time`() {
        let (line, call) = line(to: .v2)
        for _ in 0..<2 { line.answer(.refused("no")) }
        #expect(line.take(call)?.outcome == .refused("no") && line.requests.isEmpty)
        _ = line.call(question)
        #expect(line.contents == [.exchange(question, .v2)], "the version was not the cause")
    }

    @Test func `a refused compressed message is repeated plainly, in the same version`() {
        let (line, _) = line(to: .v2)
        line.answer(same, by: 2, speaking: .v2)
        _ = line.call(question, isCompressed: true)
        #expect(line.requests.map(\.isCompressed) == [true])
        line.answer(.refused("got version 31"))
        #expect(line.requests.map(\.isCompressed) == [false])
        #expect(line.contents == [.exchange(question, .v2)])
    }
}
