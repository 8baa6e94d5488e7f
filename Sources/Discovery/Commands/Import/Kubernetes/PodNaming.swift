internal import DiscoveryCore

/// Gives pods their zones and hostnames, by nothing that changes between two starts.
struct PodNaming {
    let cluster: String
    /// By the zone in Kubernetes.
    var zones: [String: String] = [:]
    var otherZone: String?
    /// By namespace.
    var envs: [String: String] = [:]
    var otherEnv = ""

    var allEnvs: [String] { Set(envs.values + [otherEnv]).sorted() }

    func env(for namespace: String) -> String { envs[namespace] ?? otherEnv }

    func zone(for own: String) -> String {
        zones[own] ?? otherZone ?? (own.isEmpty ? "default" : own)
    }

    func hostname(of pod: String, in namespace: String) -> String {
        let suffix = ".\(namespace).\(cluster).k8s"
        if pod.utf8.count + suffix.utf8.count <= KeyField.bytesMax { return pod + suffix }
        return
            "\(pod.prefix(63))-\(String(ByteHash.common.wide(pod.utf8.span), radix: 16))\(suffix)"
    }
}
