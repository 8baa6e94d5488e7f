internal import DiscoveryShared
internal import DiscoveryWire

/// Finds the hostname that an operator means: a service of Consul's has `ID@ADDRESS`, and is known
/// to its team by the ID.
struct InstanceNames {
    private let given: String
    private let known: Set<String>
    /// Whether the name was found without the help of the history.
    private(set) var isListed = true

    init(_ given: String, among known: some Sequence<String>) {
        (self.given, self.known) = (given, Set(known))
    }

    /// If no listed instance fits, those that the nodes remember count too, as hidden ones must. A
    /// caller that may not read the app gets no help.
    init(
        _ given: String, of app: String, env: String, zone: String? = nil,
        at registry: RegistryConnection
    ) throws(CommandFailure) {
        let fields = [("env", env), ("appid", app)]
        let listed = try registry.get(.fetch, fields + [("status", "3"), ("zone", zone ?? "")])
        let names = listed.data.instancesByZone.flatMap(\.value.items).map { $0["hostname"].text }
        self.init(given, among: names)
        guard matches.isEmpty else { return }
        if names.isEmpty { AppSpelling.warn(about: app, env: env, at: registry) }
        isListed = false
        let events: [JSONTree]
        do throws(CommandFailure) {
            // The latest events of a busy app may not reach back to the instance's.
            events =
                try registry.get(.why, fields).data["events"].items
                + (try registry.get(.why, fields + [("hostname", given)]).data["events"].items)
        } catch {
            // A Go node has no such route.
            guard case .refused = error else { throw error }
            return
        }
        let inZone = events.filter { $0["zone"].text == zone ?? $0["zone"].text }
        self = InstanceNames(given, among: names + inZone.map { $0["hostname"].text })
        isListed = false
    }

    private var matches: [String] {
        known.contains(given) ? [given] : known.filter { Self.id(of: $0) == given }.sorted()
    }

    var isKnown: Bool { !matches.isEmpty }

    /// The zones in which a listed instance has the name.
    static func zones(
        of given: String, in app: String, env: String, at registry: RegistryConnection
    ) throws(CommandFailure) -> [String] {
        let listed = try registry.get(.fetch, [("env", env), ("appid", app), ("status", "3")])
        return listed.data.instancesByZone.filter { zone in
            InstanceNames(given, among: zone.value.items.map { $0["hostname"].text }).isKnown
        }.map(\.name)
    }

    /// What was given, if nothing fits.
    var hostname: String {
        get throws(CommandFailure) {
            let matches = matches
            guard matches.count > 1 else { return matches.first ?? given }
            let shown = matches.prefix(10).joined(separator: ", ")
            throw .broken(
                Message.shown(
                    "\(matches.count) instances have the ID \(given), so give one of them: \(shown)"
                ))
        }
    }

    /// The end of a message that says that there is no such instance.
    var hint: String {
        let candidates = Array(known.union(known.compactMap(Self.id)))
        guard matches.isEmpty, let near = Spelling.nearest(to: given, among: candidates) else {
            return ""
        }
        return "; did you mean \(Message.shown(near))?"
    }

    private static func id(of hostname: String) -> String? {
        hostname.lastIndex(of: "@").map { String(hostname[..<$0]) }
    }
}
