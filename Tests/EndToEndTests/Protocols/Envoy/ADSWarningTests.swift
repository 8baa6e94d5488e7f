import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite struct ADSWarningTests {
        /// A node warns only after its first lease, when it knows all instances.
        @Test func `a client that names an unknown zone is served, and logged`() throws {
            let node = try NodeProcess("envoy.enabled = true\nregistry.lease_seconds = 1\n")
            let isLogged = try eventually(within: 30) {
                for zone in ["sh001", "sh0001"] {
                    let ads = try ADS(node, XDSMessages.node(zone: zone))
                    ads.ask(XDSMessages.endpoints, ["demo.app"])
                    try #require(try ads.endpoints() == ["demo.app"])
                }
                return node.child.errors.text.contains("no node is in zone sh0001")
            }
            #expect(isLogged && !node.child.errors.text.contains("no node is in zone sh001"))
        }
    }
}
