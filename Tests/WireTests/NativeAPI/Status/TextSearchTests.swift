import DiscoveryCore
import DiscoveryWire
import Testing

struct TextSearchTests {
    private static let pieces = [
        "a", "A", "b", "=", " ", "|", "n=", "ver", "É", "é", "e\u{301}", "e", "区", "\r\n", "\n",
    ]

    @Test func `a search finds what a search of the instance's whole text finds`() throws {
        var random = SplitMix64(seed: 1)
        func draw() -> String {
            (0..<random.next() % 4).map { _ in Self.pieces.randomElement(using: &random) ?? "" }
                .joined()
        }
        var foundCount = 0
        for _ in 0..<1_000 {
            let (texts, typed) = ((0..<9).map { _ in draw() }, draw())
            let bytes = texts.map { Array($0.utf8) }
            let key = InstanceKey(
                env: bytes[7], appid: bytes[0], zone: bytes[1], hostname: bytes[2])
            let content = InstanceContent(
                region: bytes[8], version: bytes[4], addrs: [bytes[3]],
                metadata: [.init(key: bytes[5], value: bytes[6])])
            let instance = Instance(
                key: try #require(key), content: try #require(content), status: .up,
                registered: .epoch, upSince: .epoch, version: .zero)
            let pairs = [texts[4].isEmpty ? "" : "version=\(texts[4])", "\(texts[5])=\(texts[6])"]
            let whole = (texts[..<4] + pairs).joined(separator: " ").lowercased()
            let isExpected = typed.lowercased().split(separator: " ").allSatisfy { word in
                word.split(separator: "|").contains { whole.utf8.firstRange(of: $0.utf8) != nil }
            }
            let search = TextSearch(typed)
            let results = [search.matches(instance), search.matches(whole)]
            #expect(results == [isExpected, isExpected], "\([typed, whole])")
            if isExpected { foundCount += 1 }
        }
        #expect((300..<800).contains(foundCount))
    }
}
