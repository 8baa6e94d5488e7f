internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import Synchronization

/// The importer's figures for Prometheus. The age is taken at the scrape, so it grows while the
/// importer hangs.
final class ImportMetrics: Sendable {
    /// Needs no escapes in a label.
    private let source: String
    private let figures = Mutex((heard: Clocks.now.monotonic, pods: 0, spared: 0, refused: 0))

    init(source: String) { self.source = source }

    /// `heard`: when the API server last spoke. All that it said has been written.
    func update(_ reconciler: Reconciler, heard: Instant) {
        figures.withLock {
            $0 = (heard, reconciler.podCount, reconciler.sparedCount, reconciler.refused.count)
        }
    }

    var text: String {
        let (heard, pods, spared, refused) = figures.withLock { $0 }
        let age = Int((Clocks.now.monotonic - heard) / TimeSpan.second)
        let gauges = [
            ("age_seconds", "Time since the registry was last in step with the API server.", age),
            ("pods", "Pods of Services with the label, once for each app.", pods),
            ("pods_spared", "Pods that are gone, and need --allow-mass-cancel.", spared),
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
