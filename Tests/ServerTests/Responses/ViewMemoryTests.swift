import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryServer

@Suite struct ViewMemoryTests {
    private let memory = MemoryBudget(bytesMax: .max)

    /// The views of so many apps, each with a hundred instances.
    private func makeViews(_ count: Int) throws -> [AppView] {
        var registry = Registry(hashSeed: 1, buckets: 1) { [memory] in
            BodyCache(rowCount: $0, in: memory)
        }
        let version = [UInt8](repeating: 0x61, count: 1_000)
        let content = try #require(
            InstanceContent(region: [], version: version, addrs: [], metadata: []))
        var views: [AppView] = []
        for number in 0..<count {
            let name = Array("a\(number)".utf8)
            let packed = try #require(AppKey(env: name, appid: name)).packed
            let app = registry.ensureApp(packed.span)
            for host in 0..<100 {
                let hostname = Array("h\(host)".utf8)
                let key = try #require(
                    InstanceKey(env: name, appid: name, zone: name, hostname: hostname))
                let instance = Instance(
                    key: key, content: content, status: .up, registered: 1, upSince: 1, version: 1)
                _ = registry.insert(instance, app: app, renewed: WallTime(1))
            }
            views.append(
                registry.view(app, zone: nil, statuses: 1, env: nil, at: Instant(0), ageMax: 0))
        }
        return views
    }

    @Test func `twenty apps in two hundred orders take about the memory of one answer`() throws {
        var views = try makeViews(20)
        var answers: [SharedBody] = []
        for number in 0..<200 {
            views.swapAt(number % 20, number / 10)
            answers.append(
                try Responder.encode(.apps(views), with: bilibili(.fetchs(.byZone)), in: memory)
                    .body)
        }
        #expect(memory.bytes > answers[0].count && memory.bytes < answers[0].count * 3 / 2)
    }

    @Test func `the rows of a view count as memory while the view lives`() throws {
        var views = try makeViews(1)
        #expect(memory.bytes == 100 * AppView.rowBytes)
        views.removeAll()
        #expect(memory.bytes == 0)
    }
}
