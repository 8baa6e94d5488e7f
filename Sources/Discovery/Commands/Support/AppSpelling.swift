internal import DiscoveryShared
internal import DiscoveryWire

/// Eureka shows the names of apps in capitals, and the registry has them in lower case.
enum AppSpelling {
    /// Says so on the standard error if the app has no instance, but its name in lower case has.
    static func warn(about app: String, env: String, at registry: RegistryConnection) {
        let lower = app.lowercased()
        guard lower != app else { return }
        do throws(CommandFailure) {
            let fields = [("env", env), ("status", "3")]
            guard try registry.get(.fetch, fields + [("appid", app)]).code == -404,
                try registry.get(.fetch, fields + [("appid", lower)]).code == 0
            else { return }
        } catch {
            // The command's own request reports what is wrong.
            return
        }
        StandardStream.error.write(
            line: Message.shown("there is no app \(app); did you mean \(lower)?"))
    }
}
