internal import DiscoveryCore
internal import DiscoveryWire

/// Finds the hostname that an operator means: a service of Consul's has `ID@ADDRESS`, and is known
/// to its team by the ID.
struct InstanceNames {
    private typealias Place = (zone: String, hostname: String)

    private let given: String
    private var registered: [Place] = []
    private var remembered: [Place] = []
    private var isReadable = true
    /// Nil: any zone.
    var zone: String?

    /// If no registered instance fits, those that the nodes remember count too. A caller that may
    /// not read the app gets no help.
    init(_ given: String, of app: API.AppName, zone: String? = nil, at registry: RegistryConnection)
        throws(CommandFailure)
    {
        (self.given, self.zone) = (given, zone)
        do throws(CommandFailure) {
            // Only a hint needs the whole app.
            for name in given.isEmpty ? [""] : [given, ""] {
                registered = try HeldInstances.of(app, named: name, at: registry).map {
                    ($0.key.zone, $0.key.hostname)
                }
                if isRegistered { return }
            }
            if registered.isEmpty {
                app.suggestOthers(at: registry)
            } else {
                app.suggestOtherEnvs(for: given, at: registry) {
                    [$0, Self.id(of: $0)].contains(given)
                }
            }
            // The latest events of a busy app may not reach back to the instance's.
            for fields in [app.fields, app.fields + [("hostname", given)]] {
                let story = try registry.askIfServed(.why, fields)?.data(API.Story.self)
                remembered += story?.events.map { ($0.zone, $0.hostname) } ?? []
            }
        } catch .refused(let code, _) {
            isReadable = code != .forbidden
        }
    }

    private func names(among places: [Place], in zone: String?) -> Set<String> {
        Set(places.filter { $0.zone == zone ?? $0.zone }.map(\.hostname))
    }

    private func matches(among places: [Place], in zone: String?) -> [String] {
        let known = names(among: places, in: zone)
        if known.contains(given) { return [given] }
        let fitting = known.filter { Self.id(of: $0) == given }
        // An ID means the provider's own registration, and not its mirrored copies.
        let copyPrefixes = fitting.map { $0 + MirroredCopy.suffix(for: "") }
        return fitting.filter { !copyPrefixes.contains(where: $0.hasPrefix) }.sorted()
    }

    private var matches: [String] {
        matches(among: registered + (isRegistered ? [] : remembered), in: zone)
    }

    var isRegistered: Bool { !matches(among: registered, in: zone).isEmpty }
    /// False also if the caller may not read the app.
    var isAbsent: Bool { isReadable && !isRegistered }
    var isKnown: Bool { !matches.isEmpty }

    /// The zones in which a registered instance has the name.
    var zones: [String] {
        let fitting = registered.filter { [$0.hostname, Self.id(of: $0.hostname)].contains(given) }
        return Set(fitting.map(\.zone)).sorted()
    }

    /// The name as it was given, if no instance fits.
    var hostname: String {
        get throws(CommandFailure) {
            let matches = matches
            guard matches.count > 1 else { return matches.first ?? given }
            let shown = matches.prefix(10).joined(separator: ", ")
            throw .broken(
                "\(matches.count) instances have the ID \(given), so give one of them: \(shown)")
        }
    }

    /// The end of a message that says that there is no such instance.
    var hint: String {
        if isKnown { return "" }
        let known = names(among: registered + remembered, in: zone)
        let near = Spelling.nearest(to: given, among: Array(known.union(known.compactMap(Self.id))))
        return near.map { "; did you mean \($0)?" } ?? ""
    }

    private static func id(of hostname: String) -> String? {
        hostname.lastIndex(of: "@").map { String(hostname[..<$0]) }
    }
}
