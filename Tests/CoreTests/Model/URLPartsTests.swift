import Testing

@testable import DiscoveryCore

@Suite struct URLPartsTests {
    @Test(arguments: [
        ("http://a", "http|a|80|"), ("HTTPS://a?b#c", "HTTPS|a|443|?b"), ("a:007", "|a|7|"),
        ("grpc://u:p@x@a:9/b@c:1", "grpc|@a|9|/b@c:1"), ("[::1]:65535/", "|::1|65535|/"),
        ("http://[::1]", "http|::1|80|"), ("http://", "http||80|"), ("[a:1", "|[a|1|"),
        ("a:1#http://b", "|a|1|"),
    ])
    func `an address falls into its parts`(address: String, expected: String) throws {
        let parts = try #require(URLParts(Array(address.utf8)))
        let texts = [parts.scheme, parts.host, parts.path].map {
            String(decoding: $0, as: UTF8.self)
        }
        let user = parts.hasUser ? "@" : ""
        #expect("\(texts[0])|\(user)\(texts[1])|\(parts.port)|\(texts[2])" == expected)
    }

    @Test(arguments: [
        "", "a", "a:", "a:0", "a:65536", "a:+1", "a:-1", "a:1 ", "a:1:2", "grpc://a", "[::1]x1",
        "a:/", "htt://a", "httpx://a", "httpss://a",
        "a:99999999999999999999999",
    ])
    func `an address without a port has none`(address: String) {
        #expect(URLParts(Array(address.utf8)) == nil)
    }

    @Test func `addresses are read alike from a list and from an instance's content`() throws {
        let urls =
            ["HTTP://a", "no-port", "http://:1", "Metrics+http://[::1]:9/m", "h2c://é:7"].map {
                Array($0.utf8)
            } + [[0xFF] + ":8".utf8]
        let content = try #require(
            InstanceContent(region: [1], version: [2], addrs: urls, metadata: []))
        for addresses in [InstanceAddresses(urls, metadata: []), InstanceAddresses(of: content)] {
            #expect(
                addresses.all.map { "\($0.scheme)|\($0.host)|\($0.port)|\($0.url)" } == [
                    "http|a|80|HTTP://a", "metrics+http|::1|9|Metrics+http://[::1]:9/m",
                    "h2c|é|7|h2c://é:7", "|\u{FFFD}|8|\u{FFFD}:8",
                ])
        }
    }
}
