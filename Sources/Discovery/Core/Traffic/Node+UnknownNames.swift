/// Finds names that are probably typing errors, in the files that no request can refuse.
extension Node {
    /// Says which of the names has no instance. Nil during the node's first lease, in which it may
    /// lack instances. Every node has an instance, so its zone is known.
    package func unknownName(env: [UInt8], zones: [[UInt8]]) -> String? {
        guard watches.readiness.isComplete(at: pauses.lastStep) else { return nil }
        let places = registry.census.counts.keys
        guard places.contains(where: { $0.env == env }) else {
            return "no instance is in env \(String(decoding: env, as: UTF8.self))"
        }
        return zones.first { zone in !places.contains { $0.zone == zone } }.map {
            "no instance and no node is in zone \(String(decoding: $0, as: UTF8.self))"
        }
    }

    /// The schedules of the scheduler folder, in no order.
    package var fileSchedules: [AppKey: ZoneSchedule] { registry.traffic.files }
}
