import DiscoveryBilibiliNodes
import DiscoveryCore
import TestSupport

/// A translator between a caller and one node, which a test plays both.
final class TestLine {
    private var translator: Translator
    var now: Instant = 0
    /// Requests to the node that it has not answered yet.
    private(set) var requests: [PeerRequest] = []
    private var replies: [UInt64: PeerReply] = [:]
    private var lastCall: UInt64 = 0

    static let address = "d2:7171"

    init(seed: UInt64 = 1, _ change: (inout BilibiliSettings) -> Void = { _ in }) {
        var settings = BilibiliSettings()
        settings.region = Array("sh".utf8)
        change(&settings)
        translator = Translator(settings, seed: seed)
    }

    /// To a node that has told its kind already.
    static func toBilibili(
        seed: UInt64 = 1, _ change: (inout BilibiliSettings) -> Void = { _ in }
    ) -> TestLine {
        let line = TestLine(seed: seed, change)
        _ = line.call(.changes(Changes(isSameZone: true)))
        line.answerAll(.answered(code: 0, nil))
        return line
    }

    func call(_ exchange: Exchange, at address: String = address, isCompressed: Bool = false)
        -> UInt64
    {
        lastCall += 1
        var call = PeerCall(
            id: lastCall, address: address, exchange: exchange, timeout: 3 * TimeSpan.second)
        call.isCompressed = isCompressed
        carryOut(translator.start(call, at: now))
        return lastCall
    }

    /// The node answers one of its requests, the oldest one unless told otherwise.
    func answer(_ outcome: PeerAnswer.Outcome, by node: UInt64? = nil, to index: Int = 0) {
        let request = requests.remove(at: index)
        let answer = PeerAnswer(node: node.map { NodeID($0) }, wall: 99, outcome: outcome)
        carryOut(translator.answered(request.id, answer, at: now))
    }

    func answerAll(_ outcome: PeerAnswer.Outcome) { while !requests.isEmpty { answer(outcome) } }

    /// What came of the call; nil if nothing has yet.
    func take(_ call: UInt64) -> PeerReply? { replies.removeValue(forKey: call) }

    private func carryOut(_ outputs: [Translator.Output]) {
        for output in outputs {
            switch output {
            case .request(let request): requests.append(request)
            case .reply(let call, let reply):
                precondition(replies[call] == nil, "call \(call) was answered twice")
                replies[call] = reply
            }
        }
    }

    var contents: [PeerRequest.Content] { requests.map(\.content) }

    /// The writes that the node has not answered yet.
    var writes: [BilibiliWrite] {
        contents.compactMap { if case .write(let write) = $0 { write } else { nil } }
    }
}
