import DiscoveryCore
import DiscoveryHTTP
import DiscoveryWire
import Testing

@testable import DiscoveryCommands

struct DeadlineTests {
    @Test(arguments: Route.allCases)
    func `forward gives each route its time`(route: Route) {
        #expect(AgentRequest(.get, route.path).timeout == route.seconds * TimeSpan.second)
    }

    @Test func `a frozen node leaves time for the others`() throws {
        let deadline = Deadline.after(milliseconds: 3_000_000)
        #expect(try deadline.share(of: 10, among: 5) == 10_000)
        #expect((900_000...1_000_001).contains(try deadline.share(of: 9_000, among: 5)))
        #expect(throws: CommandFailure.self) { try Deadline.after(milliseconds: 0).share(of: 10) }
    }
}
