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
        "a:/",
        "a:99999999999999999999999",
    ])
    func `an address without a port has none`(address: String) {
        #expect(URLParts(Array(address.utf8)) == nil)
    }
}
