import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// Bodies that are compressed piece by piece.
@Suite struct GzipTests {
    private func bytes(_ body: SharedBody) -> [UInt8] { body.pieces.flatMap(\.bytes) }

    @Test func `any pieces make one member that no client finds too expansive`() throws {
        let seed = Seed("GZIP_SEED")
        var random = seed.generator
        for _ in 0..<40 {
            let pieces = (0..<random.next() % 6).map { _ in
                let count = [1, 255, 256, 4_096, 4_097, 70_000].randomElement(using: &random) ?? 0
                let kinds = [1, 4, 256].randomElement(using: &random) ?? 1
                return SharedBody((0..<count).map { _ in UInt8(random.next() % UInt64(kinds)) })
            }
            let body = SharedBody(joining: pieces)
            let read = try Gunzip(bytes(body.gzipped(in: nil)))
            #expect(read.bytes == bytes(body) && read.expansionMax < 25, "\(seed)")
        }
    }

    @Test func `a piece is compressed once, and shared by reference`() throws {
        let app = SharedBody([UInt8](repeating: 7, count: 50_000))
        let bodies = ["{", "{\"other\":"].map {
            SharedBody(joining: [SharedBody(Array($0.utf8)), app])
        }
        #expect(bodies[1].gzipCost == 50_000)
        let first = bodies[0].gzipped(in: nil)
        #expect(bodies[1].gzipCost == 0 && bodies[1].gzipped(in: nil).pieces[2] === first.pieces[2])
        #expect(first.count < 50_000 / 20)
    }

    @Test func `a reply may have several members, but neither a rest nor too many bytes`() {
        let parts: [[UInt8]] = [Array(repeating: 7, count: 100_000), [], [1, 2]]
        let (whole, packed) = (
            parts.flatMap(\.self), parts.flatMap { bytes(SharedBody($0).gzipped(in: nil)) }
        )
        #expect(CallReply.gunzip(packed, bytesMax: whole.count) == whole)
        #expect(CallReply.gunzip(packed, bytesMax: whole.count - 1) == nil)
        for broken in [packed + [0], Array(packed.dropLast()), []] {
            #expect(CallReply.gunzip(broken, bytesMax: 1 << 20) == nil)
        }
    }

    @Test(arguments: [
        ("gzip", true), ("gzip, deflate", true), ("br,\tGZIP ; q=0.5", true), ("gzip;q=0", false),
        ("gzip;q=0.000, br", false), ("*", false), ("identity", false), ("x-gzip2", false),
        ("", false), ("gzip;q=no", false), (",", false), ("gzipx", false), ("gzip , br", true),
        ("X-Gzip", true), ("x-", false),
    ])
    func `only a client that names gzip gets it`(header: String, expected: Bool) {
        let value = Array(header.utf8)
        let isNamed = Request.namesGzip(value.span)
        #expect(isNamed == expected)
    }
}
