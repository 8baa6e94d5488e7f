/// A check that the registry makes of an instance. While it fails, consumers do not get the
/// instance.
public struct HealthCheck: Sendable, Hashable {
    /// As in the metadata of an instance.
    let declaration: String

    /// A GET that has to be answered with a status of 2xx.
    ///
    /// - Parameters:
    ///   - target: a path like `/health` at the first HTTP address of the instance, or a whole URL.
    ///   - failures: how many runs in a row have to fail. `successes`: the same for the way back.
    public static func http(
        _ target: String, interval: Duration = .seconds(10), timeout: Duration = .seconds(2),
        failures: Int = 2, successes: Int = 1, verifiesCertificate: Bool = true
    ) -> HealthCheck {
        let options = options(interval, timeout, failures, successes)
        return HealthCheck(
            declaration: "\(target) \(options)\(verifiesCertificate ? "" : " verify=false")")
    }

    /// A connection that has to be accepted. `address`: `host:port`; nil for the first address of
    /// the instance.
    public static func tcp(
        _ address: String? = nil, interval: Duration = .seconds(10),
        timeout: Duration = .seconds(2), failures: Int = 2, successes: Int = 1
    ) -> HealthCheck {
        let target = address.map { "tcp://\($0)" } ?? "tcp"
        return HealthCheck(
            declaration: "\(target) \(options(interval, timeout, failures, successes))")
    }

    /// A call of `grpc.health.v1.Health` that has to return `SERVING`.
    ///
    /// - Parameter target: a URL like `grpc://host:port/service`, or `grpcs://…` for TLS; nil for
    ///   the whole server at the first such address of the instance.
    public static func grpc(
        _ target: String? = nil, interval: Duration = .seconds(10), timeout: Duration = .seconds(2),
        failures: Int = 2, successes: Int = 1, verifiesCertificate: Bool = true
    ) -> HealthCheck {
        http(
            target ?? "grpc", interval: interval, timeout: timeout, failures: failures,
            successes: successes, verifiesCertificate: verifiesCertificate)
    }

    /// Fails if no renewal has come for this long. The client renews three times as often.
    public static func ttl(_ time: Duration) -> HealthCheck {
        HealthCheck(declaration: "ttl=\(time.declared)")
    }

    private static func options(
        _ interval: Duration, _ timeout: Duration, _ failures: Int, _ successes: Int
    ) -> String {
        "interval=\(interval.declared) timeout=\(timeout.declared) failures=\(failures) "
            + "successes=\(successes)"
    }
}

extension Duration {
    /// Whole seconds if that is exact, otherwise whole milliseconds.
    var declared: String {
        components.attoseconds == 0
            ? "\(components.seconds)s" : "\(attoseconds / 1_000_000_000_000_000)ms"
    }
}
