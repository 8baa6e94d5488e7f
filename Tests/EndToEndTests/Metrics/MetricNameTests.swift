import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The metrics that the manual, the alerts and the Grafana dashboard name, against a node's.
    @Suite struct MetricNameTests {
        /// The pattern leaves out `__meta_discovery_…`, brpc's flags and the package's file.
        private func names(in text: String) -> [String] {
            text.matches(of: /[^\w-]((?:discovery|process)_[a-z][a-z_]*)/).map { String($0.1) }
        }

        @Test func `every metric that the manual, an alert or a panel names exists`() throws {
            // Some metrics need a peer, a certificate, or an ACL that expires.
            let certificate = try TestCertificate("node")
            let acl = Released.path("auth.toml")
            let group = try NodeGroup(
                ["sh001", "sh001"],
                more: certificate.settings + "[auth]\nmode = \"report\"\nfile = \"\(acl)\"")
            try group.waitUntilMet()
            let pages = try ["/metrics", "/metrics/apps"].map { try group[0].adminPage($0).text }
            let metrics = try Metrics(pages.joined())

            let monitoring = ["alerts.yml", "grafana.json"].map { "config/monitoring/\($0)" }
            for page in try ManualPage.all() + monitoring.map(ManualPage.init) {
                // `KubernetesImportTests` holds the metrics of the importer.
                for name in names(in: page.text) where !name.hasPrefix("discovery_import_") {
                    let sample = Metrics.Sample(name: name, labels: [:], value: 0)
                    #expect(
                        metrics.types[name] != nil || metrics.family(of: sample) != nil,
                        "\(page.path): \(name)")
                }
            }
        }
    }
}
