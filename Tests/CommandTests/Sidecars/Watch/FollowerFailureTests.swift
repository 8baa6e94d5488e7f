import DiscoveryWire
import Testing

@testable import DiscoveryCommands

struct FollowerFailureTests {
    @Test(arguments: [
        (-400, true, true), (-403, true, false), (-500, false, false), (-504, false, false),
        (-509, false, false), (404, false, false),
    ])
    func `a refusal that may pass ends no follower`(code: Int, atFirst: Bool, later: Bool) {
        let failure = CommandFailure.refused(code: .init(code), message: "")
        #expect([false, true].map(failure.endsFollower) == [atFirst, later])
    }
}
