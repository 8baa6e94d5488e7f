package import DiscoveryCore
package import DiscoveryPlatform
internal import Synchronization

/// The addresses of instances' host names, for encoders on any thread. An encoder only says which
/// names it needs. The first loop resolves them, and wakes an app's readers when an address
/// changes.
package final class ResolvedHosts: Sendable {
    /// What is known of the host names of one app.
    package struct App: Equatable, Sendable {
        /// Empty for a name that does not exist. A name that no lookup has decided is left out.
        package var addresses: [String: [IPAddress]] = [:]
        /// False until the app's first lookups have ended, or have had their time.
        package var isSettled = false

        package init() {}
    }

    private struct State {
        var apps: [AppKey: App] = [:]
        var needed: [AppKey: Set<String>] = [:]
    }

    private let state = Mutex(State())
    private let wake: @Sendable () -> Void

    /// `wake` is called when `takeNeeded` has names again.
    package init(wake: @escaping @Sendable () -> Void = {}) { self.wake = wake }

    package func lookUp(_ names: Set<String>, of app: AppKey) -> App {
        let (known, wasIdle) = state.withLock { state in
            defer { state.needed[app, default: []].formUnion(names) }
            return (state.apps[app] ?? App(), state.needed.isEmpty)
        }
        if wasIdle { wake() }
        return known
    }

    /// The names that encoders have needed since the last call.
    package func takeNeeded() -> [AppKey: Set<String>] {
        state.withLock { exchange(&$0.needed, with: [:]) }
    }

    /// Nil forgets the app.
    package func publish(_ known: App?, for app: AppKey) { state.withLock { $0.apps[app] = known } }
}

extension ResolvedHosts: Hashable {
    package static func == (one: ResolvedHosts, other: ResolvedHosts) -> Bool { one === other }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
