internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import Synchronization

/// The importer's figures for Prometheus. The age is taken at the scrape, so it grows while the
/// importer hangs.
final class ImportMetrics: Sendable {
    /// Needs no escapes in a label.
    private let source: String
    private let figures: Mutex<[String: Figures]>

    /// The figures of one env's importer.
    private struct Figures {
        var heard = Clocks.now.monotonic
        var (pods, kept, refused) = (0, 0, 0)
    }

    init(source: String, envs: [String]) {
        self.source = source
        figures = Mutex(Dictionary(envs.map { ($0, Figures()) }) { $1 })
    }

    /// `heard`: when the API server last spoke. All that it said has been written.
    func update(_ reconciler: Reconciler, of env: String, heard: Instant) {
        let new = Figures(
            heard: heard, pods: reconciler.podCount, kept: reconciler.keptCount,
            refused: reconciler.refused.count)
        figures.withLock { $0[env] = new }
    }

    var text: String {
        let (all, now) = (figures.withLock { Array($0.values) }, Clocks.now.monotonic)
        func sum(_ figure: (Figures) -> Int) -> Int { all.map(figure).reduce(0, +) }
        let (pods, kept, refused) = (sum(\.pods), sum(\.kept), sum(\.refused))
        let age = Int((now - (all.map(\.heard).min() ?? now)) / TimeSpan.second)
        let gauges = [
            ("age_seconds", "Time since the registry was last in step with the API server.", age),
            ("pods", "Pods of Services with the label, once for each app.", pods),
            ("pods_spared", "Pods that are kept because no labelled Service was found.", kept),
            ("pods_refused", "Pods whose last write the nodes have refused.", refused),
        ]
        return gauges.map { name, help, value in
            """
            # HELP discovery_import_\(name) \(help)
            # TYPE discovery_import_\(name) gauge
            discovery_import_\(name){source="\(source)"} \(value)

            """
        }.joined()
    }

    /// Answers every request with the metrics.
    final class Page: LoopDelegate {
        private unowned let loop: EventLoop
        private let metrics: ImportMetrics

        private static let head = ReplyHead(
            status: 200, reason: "OK", contentType: "text/plain; version=0.0.4")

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
