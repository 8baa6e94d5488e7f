internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Writes `/metrics/apps`.
enum AppMetrics {
    static func page(of census: AppCensus, appsMax: Int) -> [UInt8] {
        let chosen =
            census.apps.count <= appsMax
            ? Array(census.apps.indices)
            : PrefixQuota.choose(from: census.apps.map(\.app.path), room: appsMax)
        let consumers = census.activeConsumers()
        var text = PrometheusText()
        for figures in chosen.lazy.map({ census.apps[$0] }) {
            let name = API.AppName(figures.app)
            text.gauge(
                "discovery_app_consumers",
                help: "Clients that have read the app at this node in the last 15 minutes.",
                labels: ["env": name.env, "app": name.appid], consumers[figures.app] ?? 0)
            for state in InstanceState.allCases where state == .serving || figures.states[state] > 0
            {
                text.gauge(
                    "discovery_app_instances",
                    help: "Instances by state. States other than serving are left out while 0.",
                    labels: ["env": name.env, "app": name.appid, "state": state.name],
                    figures.states[state])
            }
        }
        text.gauge(
            "discovery_apps_unlisted", help: "Apps that metrics.apps_max has left out.",
            census.apps.count - chosen.count)
        return Array(text.text.utf8)
    }
}
