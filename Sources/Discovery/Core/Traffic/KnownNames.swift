/// The envs and zones that have instances. Every node has an instance, so its zone is known.
struct KnownNames: Sendable {
    private let envs: Set<[UInt8]>
    private let zones: Set<[UInt8]>

    init(_ census: borrowing Census) {
        (envs, zones) = (Set(census.counts.keys.map(\.env)), Set(census.counts.keys.map(\.zone)))
    }

    /// Says which of the names has no instance.
    func unknown(env: [UInt8], zones named: [[UInt8]]) -> String? {
        guard envs.contains(env) else {
            return "no instance is in env \(String(decoding: env, as: UTF8.self))"
        }
        return named.first { !zones.contains($0) }.map {
            "no instance and no node is in zone \(String(decoding: $0, as: UTF8.self))"
        }
    }
}

extension ZoneSchedule {
    package var namedZones: [[UInt8]] { rules.flatMap { [$0.caller] + $0.shares.map(\.zone) } }
}
