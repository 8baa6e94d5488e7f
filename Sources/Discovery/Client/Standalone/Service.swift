#if !Integrations
/// Without ServiceLifecycle there is no service group, so a service has no requirements.
protocol Service {}

/// Waits until the task is cancelled, which is the only shutdown without a service group.
func gracefulShutdown() async throws {
    while true { try await Task.sleep(for: .seconds(86_400)) }
}
#endif
