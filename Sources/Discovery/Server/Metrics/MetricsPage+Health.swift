internal import DiscoveryCore

extension MetricsPage {
    func writeHealth(_ report: NodeReport, _ text: inout PrometheusText) {
        let statistics = report.statistics
        text.gauge(
            "discovery_instances_critical",
            help: "Instances that take no traffic, because a node has found them crashed.",
            report.critical)
        text.counter(
            "discovery_crashes_total", help: "Instances that this node has found crashed.",
            UInt64(statistics.crashes))
        for (result, count) in [
            ("open", statistics.probesOpen), ("refused", statistics.probesRefused),
            ("unknown", statistics.probesUnknown),
        ] {
            text.counter(
                "discovery_probes_total", help: "Probes of the addresses of instances, by result.",
                labels: ["result": result], UInt64(count))
        }
    }
}
