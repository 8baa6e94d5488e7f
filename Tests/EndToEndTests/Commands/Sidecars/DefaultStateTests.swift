import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `forward` without `--state`, after a change of its address.
    @Suite struct DefaultStateTests {
        enum Successor: CaseIterable { case sameServer, sameCluster, otherCluster }

        @Test(arguments: Successor.allCases)
        func `a kept write follows forward to a new address in its cluster`(next: Successor) throws
        {
            let (home, port) = (try TemporaryFolder(), try ReservedPort())
            func forward(to node: String, on host: String) throws -> ChildProcess {
                let child = try Command.start(
                    ["forward", "--server", node, "--listen", "\(host):\(port.number)"],
                    variables: ["STATE_DIRECTORY": home.path])
                try #require(eventually { child.errors.text.contains("forwarding") })
                return child
            }
            let (seat, otherSeat) = (try ReservedPort(), try ReservedPort())
            let node = try NodeProcess(flags: ["--listen", seat.address])
            #expect(try node.register("h1").code == 0)
            let former = try forward(to: seat.address, on: "0.0.0.0")
            let client = try HTTPClient(port: port.number)
            #expect(try client.exchange(HTTPRequest.get(NodeProcess.fetch("demo.app"))).code == 0)
            #expect(node.stop() == .exited(0))
            #expect(
                try client.exchange(HTTPRequest.post("/discovery/cancel", Form.key("h1"))).code == 0
            )
            former.send(SIGTERM)
            #expect(former.waitForEnd(within: 10) != .none)

            let env = next == .otherCluster ? "prod" : NodeProcess.env
            let other = try NodeProcess(
                flags: ["--listen", otherSeat.address], identity: ["--zone", "z", "--env", env])
            let server = next == .sameServer ? seat : otherSeat
            let moved = try forward(to: server.address, on: "127.0.0.1")
            let names = try FileManager.default.contentsOfDirectory(atPath: home.path)
            #expect(names.contains("forward-0.0.0.0_\(port.number)") == (next == .otherCluster))
            #expect(moved.errors.text.contains("is taken over") == (next != .otherCluster))
            withExtendedLifetime((other, seat, otherSeat)) {}
        }
    }
}
