internal import DiscoveryCore
internal import DiscoveryWire

/// How many instances are in each `InstanceState`, in words.
struct StateTally {
    /// One for each instance.
    private let states: [String]

    /// Such as "8 failing, 2 drained".
    var text: String {
        InstanceState.allCases.compactMap { state in
            let count = states.count { $0 == state.name }
            return count > 0 ? "\(count) \(state.name)" : nil
        }.joined(separator: ", ")
    }

    /// By appid, for the apps that have instances. `zone`: nil for all.
    static func all(
        of appIDs: [String], env: String, zone: String? = nil, at registry: RegistryConnection
    ) throws(CommandFailure) -> [String: StateTally] {
        let fields = [("env", env), ("zone", zone ?? "")] + appIDs.map { ("appid", $0) }
        return Dictionary(grouping: try registry.listing(fields).rows, by: \.instance.key.appid)
            .mapValues { StateTally(states: $0.map(\.standing.state)) }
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
        return .nothing((rest + lines).joined(separator: "\n"))
    }
}
