import DiscoveryHTTP
import Testing

@testable import DiscoveryCommands

struct ForwardedHeadersTests {
    @Test(arguments: [false, true])
    func `a client cannot pose as a peer or as another address`(hasToken: Bool) {
        let names = [
            "Host", "discovery-node", "Discovery-Cluster", "X-FORWARDED-FOR", "Keep-Alive", "X-Hop",
            "Transfer-Encoding", "User-Agent", "X-New", "X-Consul-Token", "Discovery-Age",
        ]
        var headers = Headers(names.map { ($0, "1") } + [("Connection", "close, x-hop")])
        headers.remove(hasToken ? ForwardedHeaders.ofRequestWithToken : ForwardedHeaders.ofRequest)
        let passed = headers.fields.map(\.name)
        #expect(passed == ["User-Agent", "X-New"] + (hasToken ? [] : ["X-Consul-Token"]))
    }
}
