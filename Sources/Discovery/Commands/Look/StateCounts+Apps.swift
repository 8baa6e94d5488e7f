internal import DiscoveryCore
internal import DiscoveryWire

extension StateCounts {
    /// By appid, for the apps that have instances. `zone`: nil for all.
    static func all(
        of appIDs: [String], env: String, zone: String? = nil, at registry: RegistryConnection
    ) throws(CommandFailure) -> [String: StateCounts] {
        let fields = [("env", env), ("zone", zone ?? "")] + appIDs.map { ("appid", $0) }
        return Dictionary(grouping: try registry.listing(fields).rows, by: \.instance.key.appid)
            .mapValues { rows in
                InstanceState.allCases.reduce(into: StateCounts()) { counts, state in
                    counts.add(Int32(rows.count { $0.standing.state == state.name }), to: state)
                }
            }
    }

    /// Says why a read has found no instance of these apps. `zone`: nil for all.
    static func explainMissing(
        _ appIDs: [String], env: String, zone: String? = nil, at registry: RegistryConnection
    ) throws(CommandFailure) -> CommandFailure {
        let tallies = try all(of: appIDs, env: env, zone: zone, at: registry)
        let place = "in env \(env)" + (zone.map { ", zone \($0)" } ?? "")
        let absent = appIDs.filter { tallies[$0] == nil }
        for app in absent { API.AppName(env: env, appid: app).suggestOthers(at: registry) }
        let lines = appIDs.compactMap { app in
            tallies[app].map {
                "no instance of \(app) \(place) takes traffic: \($0.text); "
                    + "discovery fetch \(app) --status all shows them"
            }
        }
        let rest =
            absent.isEmpty ? [] : ["no instances of \(absent.joined(separator: ", ")) \(place)"]
        return .negative((rest + lines).joined(separator: "\n"))
    }
}
