import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryModel

/// The sentences and annotations that released nodes exchange. None may change.
@Suite struct WireFormTests {
    private static let http = Check(kind: .http, host: "h", port: 80, path: "/up?key=secret")
    private static let ttl = Check(kind: .ttl, interval: 90 * TimeSpan.second)

    private static let sentences: [(Reason, String)] = [
        (.awaitingFirstPass, "its checks have not passed yet"),
        (.portRefuses(8080), "port 8080 refuses connections"),
        (.check(http, status: 503), "http://h/up answers 503"),
        (.check(http, status: 429), "http://h/up answers 429"),
        (.check(http, status: 302), "http://h/up answers 302"),
        (.check(http, "refuses connections"), "http://h/up refuses connections"),
        (.skipped(http, because: "no rule"), "http://h/up is not checked: no rule"),
        (.expired(ttl), "ttl of 90s has run out"),
        (
            Reason.expired(ttl).failingOpen,
            "ttl of 90s has run out, but this may be the network, so it stays listed"
        ),
    ]

    @Test(arguments: sentences)
    func `a reason has its sentence, and is known by it`(reason: Reason, sentence: String) {
        let received = Reason(text: Array(sentence.utf8))
        #expect(reason == received)
        #expect(received.isOverload == sentence.hasSuffix("429"))
    }

    @Test func `a reason fits into a record`() {
        let long = Reason.check(Self.http, String(repeating: "x", count: 300))
        #expect(long.text.count == 250 && long.failingOpen.text.count == 250)
    }

    private func state(_ status: InstanceStatus, _ key: String, _ value: String) -> Record.State {
        Record.State(
            content: content(metadata: [(key, value)]), status: status, registered: 1, upSince: 1)
    }

    @Test(arguments: [("critical", InstanceStatus.up), ("warning", .waiting)])
    func `only the mark of a critical instance explains its status 2`(
        mark: String, restored: InstanceStatus
    ) throws {
        let sent = state(
            .waiting, "discovery.health", "\(mark): ttl of 9s has run out, seen by n:1")
        let record = Record(key: key("a"), version: 5, kind: .instance(sent))
        let decoded = try #require(HealthDecoding(record, sent, held: nil, wasEvicted: false))
        #expect(decoded.state.status == restored && decoded.state.content == content(metadata: []))
    }

    @Test func `the mark of a drain brings back the status and the drain`() throws {
        let sent = state(.waiting, "discovery.drain", "5 100 60000000000")
        let mark = try #require(sent.content.drainMark)
        #expect(mark.entry.value.elementsEqual("5 100 60000000000".utf8))
        let record = Record(key: key("a"), version: 5, kind: .instance(sent))
        let decoded = DrainDecoding(record, sent, mark, held: nil)
        #expect(decoded.record.state?.status == .up)
        let drain = decoded.lostDrain(origin: [], in: Step(at: Moment(wall: 130, monotonic: 0)))
        #expect(
            drain?.version == 99 && drain?.age == 30 && drain?.drain?.length == TimeSpan.minute)
    }

    @Test(arguments: ["", "5 100", "5 100 0", "a b c", "5 100 7 8"])
    func `a malformed mark of a drain is none`(text: String) {
        #expect(state(.waiting, "discovery.drain", text).content.drainMark == nil)
    }

    @Test func `a local source names its node, and means nothing elsewhere`() {
        let (here, there) = (Array("10.0.0.1:7171".utf8), Array("10.0.0.2:7171".utf8))
        let local = Source(Channel(id: 1, source: (0, 0xFFFF_7F00_0001)), at: here)
        #expect(local.bytes == Array(repeating: 0, count: 10) + [255, 255, 127, 0, 0, 1] + here)
        #expect(local.address(at: here).count == 16 && local.address(at: there).isEmpty)
        #expect(!local.isOfOtherMachine(than: Array("10.0.0.1:8181".utf8)))
        let remote = Source(Channel(id: 1, source: (0, 0xFFFF_0A00_0009)), at: here)
        #expect(remote.localNode == nil && remote.address(at: there) == remote.bytes)
    }
}
