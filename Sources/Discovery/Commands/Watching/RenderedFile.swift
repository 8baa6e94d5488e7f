internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// A file made of a template and the instances of apps. It is replaced as a whole, and only if its
/// text has changed. Steps that fail are tried again.
struct RenderedFile {
    private let template: Template
    private let path: String
    private let command: String?
    private let zone: String?
    private let scheme: String
    private let isRaw: Bool
    private let pauseMilliseconds: UInt32
    /// What the file was last written with, by app.
    private var rows: [String: [Template.Row]] = [:]
    /// Whether the text may have changed.
    private var isDue = true
    /// Whether the command has to run. True at the start, because an earlier `watch` may have been
    /// stopped between replacing the file and running the command.
    private var isCommandDue: Bool
    private var hasReplaced = false
    /// `told` has the messages that still hold, and are not printed again. `telling` has those of
    /// the present `advance`.
    private var told: Set<String> = []
    private var telling: Set<String> = []

    private static let usualPause = 500

    /// Nil if `watch` prints the changes instead.
    init?(_ watch: WatchCommand, _ zone: String?) throws(CommandFailure) {
        guard let source = watch.template, let output = watch.output else { return nil }
        do throws(TextFileError) {
            template = try Template(
                TextFile.read(source, bytesMax: Template.bytesMax), apps: watch.apps.appIDs)
        } catch {
            throw .broken("\(source): cannot be read: \(error)")
        }
        if let problem = template.problem { throw .broken("\(source): \(problem)") }
        path = try RenderedFile.target(output)
        command = watch.exec
        self.zone = zone
        scheme = watch.scheme ?? "http"
        isRaw = watch.raw
        pauseMilliseconds = UInt32(watch.pause?.milliseconds ?? RenderedFile.usualPause)
        isCommandDue = watch.exec != nil
    }

    /// How many links in a row are followed: as many as a system does, or fewer.
    private static let linksMax = 8

    /// The path that `output` leads to, so that links stay links. The file may not exist yet.
    /// Throws if there is something other than a regular file.
    private static func target(_ output: String) throws(CommandFailure) -> String {
        var path = output
        for _ in 0..<linksMax {
            var found = stat()
            guard unsafe lstat(path, &found) == 0 else { return path }
            switch found.st_mode & S_IFMT {
            case S_IFREG: return path
            case S_IFLNK:
                let next = try link(path)
                let folder = path.utf8.lastIndex(of: UInt8(ascii: "/")).map { path[...$0] } ?? ""
                path = next.hasPrefix("/") ? next : folder + next
            default: throw .broken("\(output): not a regular file; choose another --output")
            }
        }
        throw .broken("\(output): too many symbolic links in a row; choose another --output")
    }

    /// The target of a link.
    private static func link(_ path: String) throws(CommandFailure) -> String {
        var bytes = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = unsafe readlink(path, &bytes, bytes.count)
        guard count > 0 else {
            throw .broken("\(path): cannot be read: \(TextFileError.lastOfSystem)")
        }
        return String(decoding: bytes[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    mutating func noteNews() { isDue = true }

    /// Does what is due. Returns whether something still is, and may work soon.
    mutating func advance(_ follower: AppFollower) -> Bool {
        let wasDue = isDue
        hasReplaced = false
        telling = []
        if isDue { isDue = !render(follower) }
        let mayRun = !isDue && isCommandDue && (hasReplaced || isThere)
        if mayRun, let command {
            let status = ChildProgram.shell(command)
            isCommandDue = status != 0
            if isCommandDue {
                tell("\(command): failed with exit code \(status); trying again soon")
            } else {
                // If the command fails again later, that is printed again.
                told = told.filter { !$0.hasPrefix(command) }
            }
        }
        if hasReplaced { usleep(pauseMilliseconds * 1000) }
        // Without a new rendering, the earlier messages still hold and are not printed again.
        told = wasDue ? telling : told.union(telling)
        return isDue || (mayRun && isCommandDue)
    }

    private var isThere: Bool { unsafe access(path, F_OK) == 0 }

    /// Renders the file. Returns false if that has to be tried again.
    private mutating func render(_ follower: AppFollower) -> Bool {
        let unknown = follower.apps.filter { $0.data == .null }.map(\.name)
        if !unknown.isEmpty {
            let names = unknown.joined(separator: ", ")
            tell("\(path): not written yet; waiting for instances of \(names)")
            return false
        }
        for app in follower.apps where app.isGone {
            tell("\(path): \(app.name) has no instances any more; the file keeps the last ones")
        }
        for app in follower.apps {
            let usable = CallerView.rows(app.data, zone: zone).compactMap {
                Template.Row(app: app.name, $0.instance, weight: $0.weight, scheme: scheme)
            }
            // Without the last ones, one app would keep the file from following the others.
            if !usable.isEmpty || rows[app.name] == nil { rows[app.name] = usable }
        }
        let filled = template.filled(rows, isRaw: isRaw)
        if !filled.leftOut.isEmpty {
            tell("\(path): instances left out: \(filled.leftOut.joined(separator: "; "))")
        }
        if !filled.emptyApps.isEmpty {
            let apps = filled.emptyApps.joined(separator: ", ")
            tell("\(path): not changed, because no usable \(scheme) address is known for \(apps)")
            return true
        }
        if holds(filled.text) { return true }
        guard replace(filled.text) else { return false }
        isCommandDue = command != nil
        hasReplaced = true
        return true
    }

    private mutating func tell(_ sentence: String) {
        telling.insert(sentence)
        if told.contains(sentence) { return }
        StandardStream.error.write(line: Message.shown(sentence))
    }

    private func holds(_ text: String) -> Bool {
        do throws(TextFileError) {
            return try TextFile.read(path, bytesMax: .max) == text
        } catch {
            // The file does not exist yet, or the problem is reported when it is written.
            return false
        }
    }

    /// Replaces the file by renaming, so that readers see the old text or the new one. Owner and
    /// mode stay.
    private mutating func replace(_ text: String) -> Bool {
        let path = self.path
        let failure = Termination.undisturbed { RenderedFile.replace(path, text) }
        if let failure { tell("\(path): cannot be written: \(failure)") }
        return failure == nil
    }

    /// Nil if the file was replaced.
    private static func replace(_ path: String, _ text: String) -> TextFileError? {
        let aside = "\(path).\(UInt64.random(in: .min ... .max)).tmp"
        let file = unsafe open(aside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard file >= 0 else { return .lastOfSystem }
        defer { close(file) }
        var before = stat()
        if unsafe stat(path, &before) == 0 {
            fchown(file, before.st_uid, before.st_gid)
            fchmod(file, before.st_mode & 0o7777)
        }
        if write(text, to: file), unsafe rename(aside, path) == 0 { return nil }
        let failure = TextFileError.lastOfSystem
        unsafe unlink(aside)
        return failure
    }

    private static func write(_ text: String, to file: Int32) -> Bool {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes { bytes in
                unsafe Glibc.write(file, bytes.baseAddress, bytes.count)
            }
            if count < 0, errno == EINTR { continue }
            if count <= 0 { return false }
            rest = rest.dropFirst(count)
        }
        return fsync(file) == 0
    }
}
