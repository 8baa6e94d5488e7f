internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// The listed copies of an env that a dry run has not compared with a source. A copy stays for good
/// once its mirror is gone, and no node knows whether a mirror runs. So the user is told of them.
struct UncomparedCopies {
    /// What a dry run has read.
    struct Comparison {
        /// That of the source.
        let name: String
        let rules: CopyRules
        /// The addresses of each copy that the source wants.
        var wanted: [ImportKey: [String]] = [:]
    }

    static let sourcePrefix = "mirror/"
    /// Keeps a command short. The next dry run names the other services.
    private static let servicesMax = 20

    private let env: String
    /// By the name of their source.
    private var copies: [String: [API.Instance]] = [:]
    private let comparison: Comparison?

    /// `comparison`: nil if the source cannot be read.
    init(in env: String, at registry: RegistryConnection, after comparison: Comparison?)
        throws(CommandFailure)
    {
        (self.env, self.comparison) = (env, comparison)
        let response = try registry.ask(.search, [("env", env)])
        let listing: API.Listing = try response.decode(try response.checked().tree)
        for instance in listing.rows.map(\.instance) {
            guard let source = instance.metadata[Imports.sourceKey],
                source.hasPrefix(Self.sourcePrefix)
            else { continue }
            let name = String(source.dropFirst(Self.sourcePrefix.count))
            if name == comparison?.name, comparison?.rules.selects(instance.key.appid) == true {
                continue
            }
            // Any team can write the metadata, and the name becomes part of a command.
            if MirrorOptions.isName(name) { copies[name, default: []].append(instance) }
        }
    }

    /// Writes a line for each source. Returns how many sources have a provider that the compared
    /// source has too. `kind`: the subcommand.
    func report(kind: String) -> Int {
        var doubledCount = 0
        for (name, instances) in copies.sorted(by: { $0.key < $1.key }) {
            var command = "discovery mirror \(kind) URL --env \(env) --name \(name) --prune"
            if name == comparison?.name {
                let apps = Set(instances.map(\.key.appid)).sorted().prefix(Self.servicesMax)
                let list = apps.joined(separator: ",").replacing("'", with: #"'\''"#)
                command += " --service '\(list)'"
            }
            let doubled = instances.count { isDoubled($0, of: name) }
            // Other copies may be live ones, behind a mistyped URL or of another team.
            if doubled > 0 { (doubledCount, command) = (doubledCount + 1, command + " --force") }
            let finding =
                doubled > 0
                ? "\(many(doubled, "provider")) of this source also copied under the name \(name); "
                    + "stop each mirror with that name, and remove its copies"
                : "\(many(instances.count, "instance")) under the name \(name) not compared with a "
                    + "source; if no mirror keeps these copies up to date, remove them"
            CommandOutput.note("\(finding): \(command)")
        }
        return doubledCount
    }

    private func isDoubled(_ copy: API.Instance, of name: String) -> Bool {
        guard let comparison else { return false }
        let original = copy.key.hostname.dropLast(MirroredCopy.suffix(for: name).count)
        let key = ImportKey(
            app: copy.key.appid, zone: copy.key.zone, hostname: original + comparison.rules.suffix)
        return comparison.wanted[key] == copy.addrs
    }
}
