internal import DiscoveryCore
internal import DiscoveryPlatform

extension MetricsPage {
    /// Clients choose the names of zones.
    private static let spillingZonesMax = 100

    /// `zone`: that of the node, which is listed even if nothing spills.
    func writeTraffic(_ figures: TrafficFigures, zone: String, _ text: inout PrometheusText) {
        for kind in OperatorRule.Subject.Kind.allCases where ![.drain, .schedule].contains(kind) {
            text.gauge(
                "discovery_traffic_orders",
                help: "Traffic rules in force. rule is a schedule; zone and machine are "
                    + "evacuations.",
                labels: ["kind": kind.rawValue], figures.rules[kind] ?? 0)
        }
        text.gauge(
            "discovery_instances_evacuated", help: "Instances that an evacuation keeps out.",
            figures.evacuated)
        text.gauge(
            "discovery_apps_spared",
            help: "Apps exempt from an evacuation, because no other instance takes traffic.",
            figures.exempt)
        text.gauge(
            "discovery_apps_overloaded",
            help: "Apps whose split gives an instance more than three times its usual share.",
            figures.overloaded)
        let counts = figures.spilling.merging([Array(zone.utf8): 0], uniquingKeysWith: +)
        let zones = counts.map { (String(decoding: $0, as: UTF8.self), $1) }
        for (zone, count) in zones.sorted(by: <).prefix(Self.spillingZonesMax) {
            text.gauge(
                "discovery_apps_spilling", help: "Apps whose requests spill over from a zone.",
                labels: ["zone": zone], count)
        }
    }
}
