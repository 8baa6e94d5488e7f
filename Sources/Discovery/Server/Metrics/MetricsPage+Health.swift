internal import DiscoveryCore
internal import DiscoveryPlatform

extension MetricsPage {
    func writeHealth(_ report: NodeReport, _ text: inout PrometheusText) {
        let statistics = report.statistics
        for liveness in Liveness.allCases {
            text.gauge(
                "discovery_instances_by_liveness",
                help: "Instances by liveness. Only healthy instances count for traffic decisions.",
                labels: ["liveness": liveness.name], report.health.liveness[liveness] ?? 0)
        }
        text.gauge(
            "discovery_apps_failing_open", help: "Apps whose unreachable instances are listed.",
            report.health.appsFailingOpen)
        text.gauge(
            "discovery_instances_critical",
            help: "Instances that take no traffic, because they are failing or unreachable.",
            report.health.critical)
        text.gauge(
            "discovery_instances_warning", help: "Instances with a check in the state warning.",
            report.health.warning)
        text.gauge(
            "discovery_instances_permanent", help: "Instances that need no renewals.",
            report.health.permanent)
        text.gauge(
            "discovery_instances_hidden",
            help: "Instances that are unlisted, because their checks timed out for remove_after.",
            report.health.unlisted)
        text.gauge(
            "discovery_instances_suspected",
            help: "Instances under an indirect check. A lasting value suggests a broken link.",
            report.health.suspected)
        text.gauge(
            "discovery_checks", help: "Checks that this node makes.", report.health.ownChecks)
        text.gauge(
            "discovery_checks_waiting", help: "Checks that are due, and wait for a limit.",
            report.health.waitingChecks)
        text.gauge(
            "discovery_checks_doubted",
            help: "1 during a mass time-out: the checks of most machines in a zone time out.",
            report.health.isInMassTimeout ? 1 : 0)
        for outcome in CheckOutcome.allCases {
            text.counter(
                "discovery_check_runs_total",
                help: "Runs of TCP, HTTP and gRPC checks. The result silent is a time-out.",
                labels: ["result": outcome.rawValue], UInt64(statistics.checks[outcome] ?? 0))
        }
        text.counter(
            "discovery_crashes_total", help: "Instances that this node has found crashed.",
            UInt64(statistics.crashes))
        for (result, count) in [
            ("open", statistics.probesOpen), ("refused", statistics.probesRefused),
            ("unknown", statistics.probesUnknown),
        ] {
            // A time-out or any other error is `unknown`. If `open` stays at 0, the node has not
            // been able to probe any instance.
            text.counter(
                "discovery_probes_total", help: "Probes of the addresses of instances, by result.",
                labels: ["result": result], UInt64(count))
        }
    }
}
