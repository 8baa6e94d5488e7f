internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// Connects a source with the nodes: for good, for one comparison, or to remove its copies.
struct Mirror {
    private static let gauges: ImportMetrics.Gauges = [
        ("age_seconds", "Time since the registry was last in step with the source."),
        ("instances", "Instances that the source lists."),
        ("instances_kept", "Copies that are kept although the source does not list them."),
        ("instances_refused", "Copies whose last write the nodes have refused."),
    ]

    private let options: MirrorOptions
    private let server: SourceServer
    private let registry: RegistryConnection

    /// Gives the server the deadline of the command.
    init(_ options: MirrorOptions, reading server: inout SourceServer) throws(CommandFailure) {
        if options.isFollowing { Termination.begin(onHangUp: CommandCredentials.ignoreHangUp) }
        registry = try options.nodes.connect(isFollowing: options.isFollowing, seconds: 300)
        server.deadline = registry.deadline
        _ = try server.credentials()
        (self.options, self.server) = (options, server)
    }

    /// A mirror that runs for good may start before the nodes and before its source.
    func patiently<Value>(_ attempt: () throws(CommandFailure) -> Value)
        throws(CommandFailure)
        -> Value
    {
        var log = ImportLog()
        while true {
            do throws(CommandFailure) {
                return try attempt()
            } catch {
                switch error {
                case .inconclusive: if !options.isFollowing { throw error }
                case .refused(let code, _) where code.isTemporary && options.isFollowing: break
                default: throw error
                }
                log.noteFailure(error)
                sleep(1)
            }
        }
    }

    /// `name`: that of the source. `sourceZone`: the zone that all records name. `query`: what
    /// else than the URL selects the source.
    func run(
        as name: String, inZone sourceZone: String?, query: String = "",
        _ makeSource: (CopyRules) -> some MirrorSource
    ) throws(CommandFailure) {
        var rules = CopyRules(selection: options.selection, suffix: MirroredCopy.suffix(for: name))
        let env = try patiently { () throws(CommandFailure) in try options.env.value(at: registry) }
        let source = "mirror/" + name
        let scheme = server.endpoint.isSecure ? "" : "http://"
        let url = SourceURL(
            text: "\(scheme)\(server.endpoint)\(query)", isNamed: options.name != nil)
        let target = ImportedInstances(registry: registry, env: env, source: source, url: url)
        if options.prune { return try prune(target, rules) }
        try patiently(server.refuseIfNode)
        try patiently { () throws(CommandFailure) in
            try place(&rules, preferring: sourceZone, beside: target)
        }
        if options.dryRun { return try compare(makeSource(rules), with: target, rules) }
        let figures = ImportMetrics(source: source, envs: [env], gauges: Self.gauges)
        let group = try figures.startLoop(at: options.metrics)
        CommandOutput.note("mirroring \(source) into env \(env), zone \(rules.zone)")
        let patience = options.keepMissing.milliseconds * TimeSpan.millisecond
        var importer = Importer(
            source: makeSource(rules), target: target, lag: try LagWatch(target), metrics: figures,
            reconciler: Reconciler(
                allowsMassCancel: false, patience: patience, url: url, isInScope: rules.selects))
        withExtendedLifetime(group) { importer.run() }
    }

    /// Consumers prefer their own zone. With the copies in another zone, the first provider that
    /// moves would get all requests. A zone with copies counts even without a node, so that a
    /// restart during the zone's outage moves no copy.
    private func place(
        _ rules: inout CopyRules, preferring sourceZone: String?, beside target: ImportedInstances
    ) throws(CommandFailure) {
        let zones = try zones()
        if zones.isEmpty { throw .inconclusive("the node lists no nodes yet") }
        let held = try zonesOfCopies(in: target)
        let named = zones.union(held).sorted().first { $0.lowercased() == sourceZone }
        let only = [held, zones].first { $0.count == 1 }?.first
        let choice = zones.sorted().joined(separator: ", ")
        guard let zone = options.zone ?? named ?? Environment["ZONE"] ?? only else {
            throw .broken("give --zone: the cluster has the zones \(choice)")
        }
        if !zones.contains(zone) {
            CommandOutput.note("warning: the zone \(zone) has no node; the cluster has \(choice)")
        }
        (rules.namedZones, rules.zone) = (zones.union(held), zone)
    }

    private func zonesOfCopies(in target: ImportedInstances) throws(CommandFailure) -> Set<String> {
        do {
            var held = try target.read()
            // A node that has just started gives its copies only when asked for a part.
            if held == nil { held = try target.read(partial: true) }
            return Set(held?.keys.map(\.zone) ?? [])
        } catch {
            // A mirror may start before the nodes have its token.
            throw options.isFollowing ? .inconclusive(error.description) : error
        }
    }

    /// The zones that have a registered node.
    func zones() throws(CommandFailure) -> Set<String> {
        Set(try ClusterNode.all(at: registry)?.map(\.zone) ?? [])
    }

    /// A token has its rights for whole apps. So nothing is cut from services that `--service`
    /// names in full, and of which the token sees a copy.
    private func copies(in target: ImportedInstances, _ rules: CopyRules) throws(CommandFailure)
        -> (held: [ImportKey: WantedInstance], coverage: Coverage)
    {
        guard let (held, coverage) = try target.readWithCoverage() else {
            throw .inconclusive("the node has just started; try again in a minute")
        }
        let seesAll = rules.namesEachService && rules.unmatched(among: held.keys.map(\.app)).isEmpty
        return (held, seesAll ? .whole : coverage)
    }

    /// A copy that takes traffic stands for a provider that has not moved.
    private func prune(_ target: ImportedInstances, _ rules: CopyRules) throws(CommandFailure) {
        let (held, coverage) = try copies(in: target, rules)
        let others = held.filter { !target.owns(copyOf: $1.sourceURL) }
        for note in target.notes(onOthers: others.values) { CommandOutput.note(note) }
        let apps = Set(held.keys.filter { others[$0] == nil }.map(\.app))
        let unmatched = rules.unmatched(among: apps).first
        // A denied copy may take traffic, or be the missing match.
        if coverage == .cut, !options.force || unmatched != nil {
            try coverage.require("instances of \(target.source)")
        }
        if let unmatched {
            throw .negative("--service \(unmatched) matches no copy, so nothing is deregistered")
        }
        var serving: [String] = []
        for app in options.force ? [] : apps.filter(rules.selects).sorted() {
            let rows = try registry.listing(API.AppName(env: target.env, appid: app).fields).rows
            serving += rows.map(\.instance).filter {
                $0.isUp && $0.metadata[ImporterConventions.sourceKey] == target.source
                    && target.owns(copyOf: $0.metadata[ImporterConventions.urlKey])
            }.map(\.title)
        }
        if serving.isEmpty {
            return try ImportedInstances.prune([target], seesAllChosen: rules.namesEachService) {
                rules.selects($0.app)
            }
        }
        try CommandOutput.show(serving)
        throw .negative(
            "these copies take traffic, so nothing is deregistered: move their providers, or give "
                + "--force")
    }

    /// A record that cannot be mirrored, or a `--service` without a match, counts as a difference.
    /// An empty source or an unreadable service makes the comparison inconclusive.
    private func compare(
        _ source: some MirrorSource, with target: ImportedInstances, _ rules: CopyRules
    ) throws(CommandFailure) {
        let (held, coverage) = try copies(in: target, rules)
        // A denied copy would be printed as missing.
        try coverage.require("instances of \(target.source)")
        var (source, wanted) = (source, Set<ImportKey>())
        var reconciler = Reconciler<WantedInstance>(allowsMassCancel: false, url: target.url)
        reconciler.beginRound(from: held)
        try patiently { () throws(CommandFailure) in
            try source.list(heldApps: reconciler.registeredApps) { part in
                reconciler.apply(part, at: Instant(0))
                for (key, _) in part.members { wanted.insert(key) }
            }
        }
        let problems = source.takeProblems()
        for note in problems + target.notes(onOthers: reconciler.foreign.values) {
            CommandOutput.note(note)
        }
        let lines = reconciler.differences.filter { source.covers($0.app) || $1.isAddition }
            .map { (title: "\(target.env) \($0.app) \($0.zone) \($0.hostname)", change: $1) }
            .sorted { $0.title < $1.title }.map { $0.change.text(for: $0.title) }
        try CommandOutput.show(lines)
        let own = held.keys.filter { reconciler.foreign[$0] == nil }
        if own.contains(where: { source.covers($0.app) && !wanted.contains($0) }) {
            CommandOutput.note("this command without --dry-run removes the copies marked with -")
        }
        // A copy stays for good once its mirror is gone, and no node knows whether a mirror runs.
        CommandOutput.note("copies under another --name or outside --service are not compared")
        if source.isEmpty { throw .inconclusive("nothing could be compared") }
        if source.unreadableCount > 0 {
            let services = many(source.unreadableCount, "service")
            throw .inconclusive("at least \(services) could not be compared")
        }
        guard lines.isEmpty, problems.isEmpty else {
            throw .negative(
                "\(many(lines.count, "difference")) and \(many(problems.count, "problem"))")
        }
        try CommandOutput.write(
            line: "no differences in \(many(reconciler.wantedCount, "instance"))")
    }
}
