internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// A file made of a template and the instances of apps. It is replaced as a whole, and only if its
/// text has changed. Steps that fail are tried again.
struct RenderedFile {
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
    /// What the file was last written with, by app.
    private var rows: [String: [Template.Row]] = [:]
    /// Whether the command has to run. True at the start, because an earlier `watch` may have been
    /// stopped between replacing the file and running the command.
    private var isCommandDue: Bool
    private var hasReplaced = false
    private var isWrittenInPlace = false
    /// `told` has the messages that still hold, and are not printed again. `telling` has those of
    /// the present `advance`.
    private var told: Set<String> = []
    private var telling: Set<String> = []

    private static let usualPause = 500

    /// Nil if `watch` prints the changes instead.
    init?(_ watch: WatchCommand, _ zone: String?) throws(CommandFailure) {
        guard let source = watch.template, let output = watch.output else { return nil }
        (self.source, appIDs) = (source, watch.apps.appIDs)
        template = try Self.template(at: source, apps: appIDs)
        self.output = try OutputFile(output)
        if self.output.isSame(as: source) { throw .broken("\(output): is the template itself") }
        weightMax = Int64(watch.weightMax ?? .max)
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
    }

    /// Brings the file up to date, also if another program has changed it. Returns whether a step
    /// is still due, and may work soon.
    mutating func advance(_ apps: [AppFollower.App]) -> Bool {
        hasReplaced = false
        telling = []
        let isDue = !render(apps)
        let mayRun = !isDue && isCommandDue && (hasReplaced || output.exists)
        if mayRun, let command {
            let status = ChildProgram.shell(command) { [path] seconds in
                let line =
                    "\(command): still runs after \(seconds) s; \(path) is not updated meanwhile"
                CommandOutput.note(line)
            }
            isCommandDue = status != 0
            if isCommandDue {
                tell("\(command): failed with exit code \(status); trying again soon")
            }
        }
        if hasReplaced { usleep(pauseMilliseconds * 1000) }
        told = telling
        return isDue || (mayRun && isCommandDue)
    }

    /// Renders the file. Returns false if that has to be tried again.
    private mutating func render(_ apps: [AppFollower.App]) -> Bool {
        let unknown = apps.filter { $0.data == nil }.map(\.name)
        if !unknown.isEmpty {
            let names = unknown.joined(separator: ", ")
            tell("\(path): not written yet; waiting for instances of \(names)")
            return false
        }
        for app in apps where app.isDenied {
            tell("\(path): \(app.name) may not be read any more; the file keeps the last instances")
        }
        for app in apps where app.isGone && !app.isDenied {
            tell("\(path): \(app.name) has no instances any more; the file keeps the last ones")
        }
        for app in apps {
            let usable = usableRows(of: app)
            let alone = template.filled([app.name: usable], isRaw: isRaw)
            // Without the last ones, one app would keep the file from following the others.
            guard alone.emptyApps.contains(app.name), rows[app.name]?.isEmpty == false else {
                rows[app.name] = usable
                continue
            }
            tell("\(path): no instance of \(app.name) is usable; the file keeps the last ones")
            tell(leftOut: alone)
        }
        let filled = template.filled(rows, isRaw: isRaw)
        tell(leftOut: filled)
        if !filled.emptyApps.isEmpty {
            let apps = filled.emptyApps.joined(separator: ", ")
            tell("\(path): not changed, because no usable \(scheme) address is known for \(apps)")
            return true
        }
        if output.holds(filled.text) { return true }
        guard replace(filled.text) else { return false }
        isCommandDue = command != nil
        hasReplaced = true
        return true
    }

    private mutating func usableRows(of app: AppFollower.App) -> [Template.Row] {
        func row(_ instance: API.Instance, _ weight: Int64) -> Template.Row? {
            Template.Row(app: app.name, instance, weight: weight, scheme: scheme)
        }
        let others = CallerView.rows(app.data ?? API.App(), zone: zone).filter {
            row($0.instance, 1) == nil
        }
        let usable = CallerView.rows(app.data ?? API.App(), zone: zone) { row($0, 1) != nil }
        let weights = CallerView.weights(usable.map(\.weight), atMost: weightMax)
        let rows = zip(usable, weights).compactMap { row($0.instance, $1) }
        let percent = CallerView.percentMoved(from: usable.map(\.weight), to: weights)
        if percent > 1 {
            tell("\(path): --weight-max moves \(percent) % of the requests for \(app.name)")
        }
        if !others.isEmpty {
            let names = others.prefix(5).map(\.instance.key.hostname).joined(separator: ", ")
            tell(
                "\(path): \(others.count) of \(app.name) left out, for lack of a "
                    + "\(scheme):// address with host and port: \(names)")
        }
        return rows
    }

    private mutating func tell(leftOut filled: Template.Filled) {
        if filled.leftOut.isEmpty { return }
        tell("\(path): instances left out: \(filled.leftOut.joined(separator: "; "))")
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
