import DiscoveryCore

extension TestNode {
    func draining(
        _ host: String, zone: String = "", for length: TimeSpan = TimeSpan.hour,
        isForced: Bool = false
    ) -> RequestID {
        let request = DrainRequest(
            env: Array("dev".utf8), appid: Array("a.b".utf8), zone: Array(zone.utf8),
            hostname: Array(host.utf8), length: length, reason: Array("disk".utf8),
            isForced: isForced)
        return send { id, _ in .requested(id, .drain(request)) }
    }

    func undraining(_ host: String) -> RequestID {
        let request = DrainRequest(
            env: Array("dev".utf8), appid: Array("a.b".utf8), zone: [], hostname: Array(host.utf8),
            length: nil)
        return send { id, _ in .requested(id, .drain(request)) }
    }
}
