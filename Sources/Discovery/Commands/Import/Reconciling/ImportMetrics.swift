internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Synchronization

/// The importer's figures for Prometheus. The age is taken at the scrape, so it grows while the
/// importer hangs.
final class ImportMetrics: Sendable {
    /// The names and help texts of the gauges: the age, and the counts of wanted, kept and refused
    /// instances.
    typealias Gauges = [(name: String, help: String)]

    private let source: String
    private let gauges: Gauges
    private let figures: Mutex<[String: Figures]>

    /// The figures of one env's importer.
    private struct Figures {
        var heard = Clocks.now.monotonic
        var (wanted, kept, refused) = (0, 0, 0)
    }

    init(source: String, envs: [String], gauges: Gauges) {
        (self.source, self.gauges) = (source, gauges)
        figures = Mutex(Dictionary(envs.map { ($0, Figures()) }) { $1 })
    }

    /// `heard`: when the source last spoke. All that it said has been written.
    func update(_ reconciler: Reconciler<some InstanceClaim>, of env: String, heard: Instant) {
        let new = Figures(
            heard: heard, wanted: reconciler.wantedCount, kept: reconciler.keptCount,
            refused: reconciler.refused.count)
        figures.withLock { $0[env] = new }
    }

    var text: String {
        let (all, now) = (figures.withLock { Array($0.values) }, Clocks.now.monotonic)
        func sum(_ figure: (Figures) -> Int) -> Int { all.map(figure).reduce(0, +) }
        let age = Int((now - (all.map(\.heard).min() ?? now)) / TimeSpan.second)
        let values = [age, sum(\.wanted), sum(\.kept), sum(\.refused)]
        var page = PrometheusText()
        for ((name, help), value) in zip(gauges, values) {
            page.gauge("discovery_import_\(name)", help: help, labels: ["source": source], value)
        }
        return page.text
    }

    /// Starts an event loop, which serves the figures if `--metrics` has given an address.
    func startLoop(at metrics: String?) throws(CommandFailure) -> LoopGroup {
        let place = metrics.flatMap { ServerAddress($0) }
        if let metrics, place == nil {
            throw .broken(
                Message.wrong(
                    "--metrics", JSONTree.text(metrics).found,
                    mustBe: "an address like 0.0.0.0:7173"))
        }
        let listeners = place.map { [ListenerConfiguration(host: $0.host, port: $0.port)] } ?? []
        var limits = HTTPLimits()
        limits.connectionsMax = 64
        do throws(LoopError) {
            let group = try LoopGroup.start(
                LoopGroup.makeHandles(count: 1),
                LoopConfiguration(listeners: listeners, limits: limits)
            ) {
                Page(self, on: $0)
            }
            if let place {
                StandardStream.error.write(
                    line: "metrics on \(ServerAddress(host: place.host, port: group.ports[0]))")
            }
            return group
        } catch {
            throw .broken("\(error)")
        }
    }

    /// Answers every request with the metrics.
    final class Page: LoopDelegate {
        private unowned let loop: EventLoop
        private let metrics: ImportMetrics

        private static let head = ReplyHead(
            status: 200, reason: "OK", contentType: PrometheusText.contentType)

        init(_ metrics: ImportMetrics, on loop: EventLoop) {
            (self.metrics, self.loop) = (metrics, loop)
        }

        func received(_ request: borrowing Request) {
            loop.reply(request.ticket, Self.head, SharedBody(Array(metrics.text.utf8)))
        }

        func clientLeft(_ ticket: Ticket) {}
        func hostHungUp(_ address: CallAddress) {}
        func turnEnded(_ loop: EventLoop) {}
    }
}
