internal import DiscoveryCore
internal import DiscoveryShared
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
        if options.isFollowing { Termination.begin(onHangUp: Credentials.takeHangUp) }
        registry = try options.nodes.connect(isFollowing: options.isFollowing, seconds: 300)
        server.deadline = registry.deadline
        _ = try server.credentials()
        (self.options, self.server) = (options, server)
    }

    /// A mirror that runs for good may start before the nodes and before its source.
    func patiently<Value>(_ attempt: () throws(CommandFailure) -> Value) throws(CommandFailure)
        -> Value
    {
        var log = ImportLog()
        while true {
            do throws(CommandFailure) {
                return try attempt()
            } catch {
                switch error {
                case .unreachable, .refused(...(-500), _): if !options.isFollowing { throw error }
                default: throw error
                }
                log.noteFailure(error)
                sleep(1)
            }
        }
    }

    /// `name`: that of the source. `sourceZone`: the zone that all records name.
    func run(
        as name: String, inZone sourceZone: String?, _ makeSource: (CopyRules) -> some MirrorSource
    ) throws(CommandFailure) {
        var rules = CopyRules(selection: options.selection, suffix: MirroredCopy.suffix(for: name))
        let env = try patiently { () throws(CommandFailure) in try options.env.value(at: registry) }
        let name = "mirror/\(name)"
        let target = ImportedInstances(registry: registry, env: env, source: name)
        if options.prune { return try prune(target, rules) }
        try patiently { () throws(CommandFailure) in
            try server.refuseIfNode()
            try place(&rules, preferring: sourceZone)
        }
        if options.dryRun { return try compare(makeSource(rules), with: target) }
        let figures = ImportMetrics(source: name, envs: [env], gauges: Self.gauges)
        let group = try figures.startLoop(at: options.metrics)
        CommandOutput.note("mirroring \(name) into env \(env), zone \(rules.zone)")
        let patience = options.keepMissing.milliseconds * TimeSpan.millisecond
        var importer = Importer(
            source: makeSource(rules), target: target, lag: try LagWatch(target), metrics: figures,
            reconciler: Reconciler(
                allowsMassCancel: false, patience: patience, isInScope: rules.selects))
        withExtendedLifetime(group) { importer.run() }
    }

    /// Consumers prefer their own zone. With the copies in another zone, the first provider that
    /// moves would get all requests.
    private func place(_ rules: inout CopyRules, preferring sourceZone: String?)
        throws(CommandFailure)
    {
        let nodesApp = API.AppName(env: "any", appid: ClusterNode.app)
        if try registry.askIfServed(.unchecked, nodesApp.fields) == nil {
            throw .broken("a mirror needs nodes of release 1.5 or later")
        }
        let zones = try zones()
        if zones.isEmpty { throw .unreachable("the node lists no nodes yet") }
        let named = zones.sorted().first { $0.lowercased() == sourceZone }
        let only = zones.count == 1 ? zones.first : nil
        let choice = zones.sorted().joined(separator: ", ")
        guard let zone = options.zone ?? named ?? Environment["ZONE"] ?? only else {
            throw .broken("give --zone: the cluster has the zones \(choice)")
        }
        if !zones.contains(zone) {
            CommandOutput.note("warning: the zone \(zone) has no node; the cluster has \(choice)")
        }
        (rules.namedZones, rules.zone) = (zones, zone)
    }

    /// The zones that have a registered node.
    func zones() throws(CommandFailure) -> Set<String> {
        Set(try ClusterNode.all(at: registry)?.map(\.zone) ?? [])
    }

    private func copies(in target: ImportedInstances) throws(CommandFailure) -> [ImportKey:
        WantedInstance]
    {
        if let held = try target.read() { return held }
        throw .unreachable("the node has just started; try again in a minute")
    }

    /// A copy that takes traffic stands for a provider that has not moved.
    private func prune(_ target: ImportedInstances, _ rules: CopyRules) throws(CommandFailure) {
        let held = try copies(in: target)
        let apps = Set(held.keys.map(\.app))
        if let pattern = rules.unmatched(among: apps).first {
            throw .nothing("--service \(pattern) matches no copy, so nothing is deregistered")
        }
        var serving: [String] = []
        for app in options.force ? [] : apps.filter(rules.selects).sorted() {
            let rows = try registry.listing(API.AppName(env: target.env, appid: app).fields).rows
            serving += rows.map(\.instance).filter {
                $0.isUp && $0.metadata[Imports.sourceKey] == target.source
            }.map(\.title)
        }
        if serving.isEmpty {
            return try ImportedInstances.prune([target]) { rules.selects($0.app) }
        }
        try CommandOutput.show(serving)
        throw .nothing(
            "these copies take traffic, so nothing is deregistered: move their providers, or give "
                + "--force")
    }

    private func compare(_ source: some MirrorSource, with target: ImportedInstances)
        throws(CommandFailure)
    {
        let held = try copies(in: target)
        var (source, reconciler) = (source, Reconciler<WantedInstance>(allowsMassCancel: false))
        reconciler.beginRound(from: held)
        try source.list(heldApps: reconciler.registeredApps) {
            reconciler.apply($0, at: Instant(0))
        }
        let problems = source.takeProblems()
        for problem in problems { CommandOutput.note(problem) }
        let lines = reconciler.differences.filter { source.covers($0.app) || $1.isAddition }
            .map { (title: "\(target.env) \($0.app) \($0.zone) \($0.hostname)", change: $1) }
            .sorted { $0.title < $1.title }.map { $0.change.text(for: $0.title) }
        try CommandOutput.show(lines)
        if source.isEmpty { throw .unreachable("nothing could be compared") }
        if source.unreadableCount > 0 {
            let services = many(source.unreadableCount, "service")
            throw .unreachable("at least \(services) could not be compared")
        }
        guard lines.isEmpty, problems.isEmpty else {
            throw .nothing(
                "\(many(lines.count, "difference")) and \(many(problems.count, "problem"))")
        }
        try CommandOutput.write(
            line: "no differences in \(many(reconciler.wantedCount, "instance"))")
    }
}
