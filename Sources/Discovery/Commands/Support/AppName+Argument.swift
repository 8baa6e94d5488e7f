internal import DiscoveryWire

extension API.AppName {
    /// The app that a person means. Commands print apps as `ENV/APP`, so that form counts too,
    /// unless the nodes know an app of that very name. `env`: the value of `--env`.
    init(_ given: String, env: String?, at registry: RegistryConnection) throws(CommandFailure) {
        let parts = given.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, env ?? parts[0] == parts[0] else {
            self.init(env: try EnvOptions.value(env, at: registry), appid: given)
            return
        }
        let qualified = Self(env: parts[0], appid: parts[1])
        let usualEnv = try EnvOptions.valueIfAny(env, at: registry)
        let literal = Self(env: usualEnv ?? qualified.env, appid: given)
        if try literal.isKnown(at: registry) {
            self = literal
        } else if qualified.env == literal.env {
            self = qualified
        } else {
            // The text before the slash names another env only if that env has the app.
            self = try qualified.isListed(at: registry) ? qualified : literal
        }
    }

    /// The same for several apps, which one request has to cover.
    static func all(_ given: [String], env: String?, at registry: RegistryConnection)
        throws(CommandFailure) -> (env: String, appIDs: [String])
    {
        let isPlain = !given.contains { $0.contains("/") }
        if isPlain { return (try EnvOptions.value(env, at: registry), given) }
        let apps = try given.map { name throws(CommandFailure) in
            try Self(name, env: env, at: registry)
        }
        guard Set(apps.map(\.env)).count == 1 else { throw .broken("give the apps of one env") }
        return (apps[0].env, apps.map(\.appid))
    }

    /// Also true for an app that is only left in the events, so that a repeated deregistration does
    /// not go on to another app.
    private func isKnown(at registry: RegistryConnection) throws(CommandFailure) -> Bool {
        if try isListed(at: registry) { return true }
        guard let story = try registry.askIfServed(.why, fields), story.code != .forbidden else {
            return false
        }
        return try story.data(API.Story.self).events.contains { $0.appid == appid }
    }

    private func isListed(at registry: RegistryConnection) throws(CommandFailure) -> Bool {
        try registry.ask(.fetch, fields + [("status", "3")]).code == .success
    }

    /// Eureka shows the names of apps in capitals, and the registry has them in lower case. Errors
    /// are left to the command's own request.
    func warnOfCase(at registry: RegistryConnection) {
        let lower = Self(env: env, appid: appid.lowercased())
        do {
            guard lower != self, try !isListed(at: registry), try lower.isListed(at: registry)
            else { return }
            CommandOutput.note("there is no app \(appid); did you mean \(lower.appid)?")
        } catch {}
    }

    /// Says what may have been meant by an app that has no instance.
    func suggestOthers(at registry: RegistryConnection) {
        warnOfCase(at: registry)
        suggestOtherEnvs(for: appid, at: registry) { _ in true }
    }

    /// Names the envs in which the app has a wanted instance, unless this env is among them.
    func suggestOtherEnvs(
        for name: String, at registry: RegistryConnection, isWanted: (_ hostname: String) -> Bool
    ) {
        do {
            let response = try registry.ask(.search, fields + [("all_envs", "true")])
            let keys = try response.data(JSONMap<API.App>.self).values.flatMap(\.instances)
                .map(\.key)
            let envs = Set(keys.filter { isWanted($0.hostname) }.map(\.env)).sorted().prefix(10)
            if envs.isEmpty || envs.contains(env) { return }
            CommandOutput.note("\(name) is in another env: --env \(envs.joined(separator: " or "))")
        } catch {}
    }
}
