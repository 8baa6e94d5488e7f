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
        let fields = [("env", env), ("zone", zone ?? ""), ("status", "3"), ("format", "liveness")]
        let answer = try registry.get(.fetchs, fields + appIDs.map { ("appid", $0) })
        return InstanceTable(answer.data, InstanceStates(answer)).states
            .mapValues(StateTally.init)
    }

    /// Says why a read has found no instance of these apps. `zone`: nil for all.
    static func explainMissing(
        _ appIDs: [String], env: String, zone: String? = nil, at registry: RegistryConnection
    ) throws(CommandFailure) -> CommandFailure {
        let tallies = try all(of: appIDs, env: env, zone: zone, at: registry)
        let place = "in env \(env)" + (zone.map { ", zone \($0)" } ?? "")
        let absent = appIDs.filter { tallies[$0] == nil }
        for app in absent { AppSpelling.warn(about: app, env: env, at: registry) }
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
