internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// A file made of a template and the instances of apps. It is replaced as a whole, and only if its
/// text has changed. Steps that fail are tried again.
struct RenderedFile {
    /// An app's share of the file. It is made anew only if the app or one of its hosts changes.
    private struct Share {
        let revision: Int
        /// The host names that the share would have, and those of them that are left out.
        var hosts: (all: Set<String>, missing: Set<String>) = ([], [])
        var filled: Template.Filled?
        var messages: [String] = []
    }

    private let source: String
    private let appIDs: [String]
    private var template: Template
    private let output: OutputFile
    private var path: String { output.path }
    private let weightMax: Int64
    private let command: String?
    private let zone: String?
    private let scheme: String
    private let isRaw: Bool
    private let pauseMilliseconds: UInt32
    private let hostNames: HostNames
    private var apps: [AppFollower.App] = []
    private var shares: [String: Share] = [:]
    /// Whether a step has failed, or a look-up may change the file, without news from the registry.
    private(set) var isRetryDue = false
    /// Whether the command has to run. True at the start, because an earlier `watch` may have been
    /// stopped between replacing the file and running the command.
    private var isCommandDue: Bool
    private var hasReplaced = false
    private var isWrittenInPlace = false
    /// `told` has the messages that still hold, and are not printed again. `telling` has those of
    /// the present `advance`.
    private var told: Set<String> = []
    private var telling: Set<String> = []

    private static let commandSecondsMax = 60
    private static let usualPause = 500
    /// The largest weight that HAProxy accepts.
    private static let usualWeightMax: Int32 = 256

    /// Nil if `watch` prints the changes instead.
    init?(_ watch: WatchCommand, _ zone: String?) throws(CommandFailure) {
        guard let source = watch.template, let output = watch.output else { return nil }
        (self.source, appIDs) = (source, watch.apps.appIDs)
        template = try Self.template(at: source, apps: appIDs)
        self.output = try OutputFile(output)
        if self.output.isSame(as: source) { throw .broken("\(output): is the template itself") }
        weightMax = Int64(watch.weightMax ?? RenderedFile.usualWeightMax)
        hostNames = HostNames(written: self.output.text ?? "")
        command = watch.exec
        self.zone = zone
        scheme = watch.scheme ?? "http"
        isRaw = watch.raw
        pauseMilliseconds = UInt32(watch.pause?.milliseconds ?? RenderedFile.usualPause)
        isCommandDue = watch.exec != nil
    }

    private static func template(at path: String, apps: [String]) throws(CommandFailure) -> Template
    {
        let template: Template
        do throws(TextFileError) {
            template = try Template(TextFile.read(path, bytesMax: Template.bytesMax), apps: apps)
        } catch {
            throw .broken("\(path): cannot be read: \(error)")
        }
        if let problem = template.problem { throw .broken("\(path): \(problem)") }
        guard template.hasList else { throw .broken("\(path): has no {{each APPID}}") }
        return template
    }

    mutating func readTemplateAgain() {
        var message = "\(source): read again"
        do { template = try Self.template(at: source, apps: appIDs) } catch {
            message = "\(error); the template stays as it was"
        }
        CommandOutput.note(message)
        shares = [:]
    }

    var hasContent: Bool { output.text?.isEmpty == false }

    /// Brings the file up to date, also if another program has changed it. `isOutdated`: whether a
    /// newer list is waiting.
    mutating func advance(_ apps: [AppFollower.App], isOutdated: @escaping @Sendable () -> Bool) {
        (self.apps, hasReplaced, isRetryDue, telling) = (apps, false, false, [])
        let mayRun = render() && isCommandDue
        if mayRun, let command {
            let status = ChildProgram.shell(command) { [path] seconds in
                let mustEnd = seconds >= Self.commandSecondsMax && isOutdated()
                let effect =
                    mustEnd
                    ? "it is ended, because a newer list waits" : "\(path) is not updated meanwhile"
                if mustEnd || seconds % 60 == 5 {
                    CommandOutput.note("\(command): still runs after \(seconds) s; \(effect)")
                }
                return mustEnd
            }
            isCommandDue = status != 0
            if isCommandDue {
                isRetryDue = true
                tell("\(command): failed with exit code \(status); trying again soon")
            }
        }
        if hasReplaced { usleep(pauseMilliseconds * 1000) }
        told = telling
    }

    /// Returns whether the file has the lists of all apps.
    private mutating func render() -> Bool {
        for app in apps where app.isDenied {
            let effect = app.data == nil ? "is not written" : "keeps the last instances"
            tell("\(path): \(app.name) may not be read; the file \(effect)")
        }
        if apps.isEmpty || apps.contains(where: { $0.data == nil }) { return false }
        let missing = missingHosts()
        for app in apps {
            guard var share = shares[app.name] else { continue }
            let own = share.hosts.all.intersection(missing)
            if share.filled == nil || share.hosts.missing != own {
                share.hosts.missing = own
                fill(&share, with: app)
                shares[app.name] = share
            }
            for message in share.messages { tell("\(path): \(message)") }
        }
        let text = template.text { shares[$0]?.filled }
        if output.text == text { return true }
        guard replace(text) else { return false }
        isCommandDue = command != nil
        hasReplaced = true
        return true
    }

    /// The host names that the file would have, and that are not known to exist.
    private mutating func missingHosts() -> Set<String> {
        for app in apps where shares[app.name]?.revision != app.revision {
            var share = Share(revision: app.revision)
            if !isRaw, template.writesHosts(of: app.name) {
                let instances = app.data?.instances ?? []
                share.hosts.all = Set(instances.compactMap { row(of: app, $0)?.hostName })
            }
            shares[app.name] = share
        }
        let names = Set(shares.values.lazy.flatMap(\.hosts.all))
        isRetryDue = !names.isEmpty
        let missing = hostNames.missing(among: names, now: Clocks.monotonic)
        for name in missing { tell("\(path): \(name) does not resolve, so it is left out") }
        return missing
    }

    private func row(of app: AppFollower.App, _ instance: API.Instance, weight: Int64 = 1)
        -> Template.Row?
    {
        Template.Row(app: app.name, instance, weight: weight, scheme: scheme)
    }

    private func fill(_ share: inout Share, with app: AppFollower.App) {
        let (data, missing) = (app.data ?? API.App(), share.hosts.missing)
        let others = CallerView.rows(data, zone: zone).filter { row(of: app, $0.instance) == nil }
        let usable = CallerView.rows(data, zone: zone) {
            row(of: app, $0).map { !missing.contains($0.hostName ?? "") } ?? false
        }
        let weights = CallerView.weights(usable.map(\.weight), atMost: weightMax)
        let rows = zip(usable, weights).compactMap { row(of: app, $0.instance, weight: $1) }
        let filled = template.filled(app.name, with: rows, scheme: scheme, isRaw: isRaw)
        (share.filled, share.messages) = (filled, [])
        let percent = CallerView.percentMoved(from: usable.map(\.weight), to: weights)
        if percent > 1 {
            share.messages.append("--weight-max moves \(percent) % of the requests for \(app.name)")
        }
        if !others.isEmpty {
            let names = others.prefix(5).map(\.instance.key.hostname).joined(separator: ", ")
            share.messages.append(
                "\(others.count) of \(app.name) left out, for lack of a \(scheme):// address with "
                    + "host and port: \(names)")
        }
        if !filled.leftOut.isEmpty {
            share.messages.append("instances left out: \(filled.leftOut.joined(separator: "; "))")
        }
        if filled.isEmpty {
            share.messages.append(
                "\(app.name) has no usable instance, so it gets \(Template.refusingHost):1")
        }
    }

    private mutating func tell(_ sentence: String) {
        telling.insert(sentence)
        if told.contains(sentence) { return }
        CommandOutput.note(sentence)
    }

    private mutating func replace(_ text: String) -> Bool {
        switch Termination.undisturbed({ output.write(text) }) {
        case .failure(let failure):
            tell("\(path): cannot be written: \(failure)")
            isRetryDue = true
            return false
        case .success(let isAtomic):
            if !isAtomic, !exchange(&isWrittenInPlace, with: true) {
                tell(
                    "\(path): cannot be replaced, so it is overwritten in place"
                )
            }
            return true
        }
    }
}
