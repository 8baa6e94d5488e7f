import DiscoveryCore
import DiscoveryHTTP
import DiscoveryProtocolKit
import TestSupport
import Testing

@testable import DiscoveryEnvoy

/// The memory that streams of ADS keep.
@Suite struct AggregatedStreamTests {
    private let defaults = AggregatedStream.Defaults(NodeSettings())

    private func ask(_ stream: AggregatedStream, _ names: [String]) throws -> [Subscription] {
        let message = XDSMessages.request(XDSMessages.endpoints, names)
        return try stream.decode(message.span).begun
    }

    private func isShared(_ one: [UInt8], _ other: [UInt8]) -> Bool {
        one.span.isIdentical(to: other.span)
    }

    /// Defect: the queue kept its capacity, uncounted.
    @Test func `the queue shrinks when a slow client unsubscribes`() throws {
        let stream = AggregatedStream(defaults)
        let response = Response(ResponseHead(resourcesOf: 7, digest: 1), SharedBody([8, 1]))
        for each in try ask(stream, (0..<2_000).map { "app.\($0)" }) {
            _ = stream.take(response, for: each.name)
        }
        _ = try ask(stream, ["app.7"])
        #expect(stream.queue == [Array("app.7".utf8)] && stream.queue.capacity < 16)
    }

    @Test func `streams share the memory of a name`() throws {
        let names = try (0..<2).flatMap { _ in try ask(AggregatedStream(defaults), ["demo.app"]) }
            .map(\.name)
        #expect(isShared(names[0], names[1]))
    }

    @Test func `a full pool lets go of its values, and takes none that is too large`() {
        var pool = InternPool<[UInt8]>()
        let bytesMax = InternPool<[UInt8]>.bytesMax
        func intern(_ text: String, _ byteCount: Int) -> [UInt8] {
            pool.shared(Array(text.utf8), byteCount: byteCount)
        }
        let (first, large) = (intern("first", bytesMax / 2), intern("large", bytesMax))
        #expect(!isShared(large, intern("large", bytesMax)) && isShared(first, intern("first", 1)))
        _ = intern("second", bytesMax / 2)
        #expect(!isShared(first, intern("first", 1)))
    }
}
