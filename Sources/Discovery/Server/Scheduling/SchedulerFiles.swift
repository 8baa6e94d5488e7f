internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The operator's schedules: a folder of JSON files. One file has the schedule of each application
/// and env.
///
/// Each problem of a file is logged once. Meanwhile the file's last valid schedule stays in effect:
/// a typing error must not move the traffic.
struct SchedulerFiles {
    /// Something to tell the operator.
    enum News: Equatable {
        case taken(path: String, app: AppKey, rules: Int)
        case dropped(path: String, app: AppKey)
        /// The name looks meant as a schedule's, but does not end in `.json`.
        case ignored(path: String)
        /// `keeps`: whether the last valid content stays in effect.
        case wrong(path: String, problem: String, keeps: Bool)
    }

    private struct File {
        var detector = ChangeDetector()
        /// Whether the file was missing at the last look. Some editors, and deployments that delete
        /// and copy, remove a file for a moment.
        var isMissing = false
        /// The last valid content of the file.
        var content = ScheduleReader.Content()
        /// Why the file cannot be read, or is not valid.
        var fault: String?
        /// Another file for the same application and env, which is in effect instead of this one.
        var rival: String?

        mutating func take(_ content: Result<ScheduleReader.Content, Rejection>) {
            switch content {
            case .success(let content): (self.content, fault) = (content, nil)
            case .failure(let rejection): fault = rejection.message
            }
        }

        var problem: String? {
            fault ?? rival.map { "has the same app_id and env as \($0), which is used instead" }
        }
    }

    /// How many names are read. A folder with more is probably the wrong one.
    private static let namesMax = 65_536

    private let folder: Folder
    private let shape: SchedulerShape
    /// Whether the folder has other JSON files too. A file that never names an `app_id` is one.
    private let isShared: Bool
    /// How many files are read. Each is checked once per second, and its schedule is kept in
    /// memory.
    private let filesMax: Int
    /// By file name.
    private var files: [String: File] = [:]
    private var folderProblem: String?
    private var ignored: Set<String> = []
    /// For each application, the name of the file in effect and its schedule.
    private(set) var inEffect: [AppKey: (name: String, schedule: ZoneSchedule?)] = [:]

    static let defaultFilesMax = 4096

    init(
        folder: String, shape: SchedulerShape, isShared: Bool = false,
        filesMax: Int = defaultFilesMax
    ) {
        self.isShared = isShared
        self.folder = Folder(path: folder)
        self.shape = shape
        self.filesMax = filesMax
    }

    /// How many files have a problem. A problem of the folder itself counts as one more.
    var problemCount: Int {
        files.values.count { $0.problem != nil } + (folderProblem == nil ? 0 : 1)
    }

    var hasWrongFile: Bool { files.values.contains { $0.fault != nil } }

    var hasListOfApps: Bool {
        files.values.contains { $0.content.isList && !$0.content.schedules.isEmpty }
    }

    /// Equal on nodes with the same schedules, whatever their files are called.
    var digest: UInt32 {
        let digest = inEffect.reduce(UInt64(0)) { digest, entry in
            digest ^ (entry.value.schedule?.digest(of: entry.key) ?? 0)
        }
        return UInt32(truncatingIfNeeded: digest)
    }

    /// Reads what has changed in the folder since the last look. Returns the changes for the node,
    /// and the news for the operator.
    mutating func look() -> (changes: [Scheduled], news: [News]) {
        var news: [News] = []
        let found: [String]
        do throws(TextFileError) {
            found = schedules(among: try folder.names(countMax: SchedulerFiles.namesMax), &news)
        } catch {
            // The folder may be readable again soon, so all schedules stay in effect.
            setFolderProblem("cannot be read: \(error)", &news)
            return ([], news)
        }
        let problems = files.mapValues(\.problem)
        var isChanged = dropMissing(Set(found))
        let names = limited(found)
        let more = found.count - names.count
        setFolderProblem(
            found.count <= filesMax
                ? nil : "the folder has more than \(filesMax) files; not read: \(more)", &news)
        for name in names where read(name) { isChanged = true }
        guard isChanged else { return ([], news) }
        let changes = decide(names, &news)
        for name in names {
            guard let file = files[name], let problem = file.problem,
                problems[name].flatMap({ $0 }) != problem
            else { continue }
            news.append(
                .wrong(
                    path: folder.path(of: name), problem: problem,
                    keeps: inEffect.values.contains { $0.name == name }))
        }
        return (changes, news)
    }

    /// Each file with a nearly right name is reported once.
    private mutating func schedules(among names: [String], _ news: inout [News]) -> [String] {
        let slips = [".json.txt", ".jsonc", ".json5", ".jsn", ".jason", ".json ", ".yaml", ".yml"]
        let near = names.filter { !isShared && slips.contains(where: $0.lowercased().hasSuffix) }
        news += near.filter { !ignored.contains($0) }.map { .ignored(path: folder.path(of: $0)) }
        ignored = Set(near)
        return names.filter { $0.lowercased().hasSuffix(".json") }
    }

    /// At most `filesMax` of the names. Known files stay, so that a new one never displaces them.
    private func limited(_ names: [String]) -> [String] {
        let new = names.filter { files[$0] == nil }
        // A file that is only missing for the moment keeps its place too.
        let room = max(0, filesMax - files.count)
        if new.count <= room { return names }
        return (names.filter { files[$0] != nil } + new.prefix(room)).sorted()
    }

    /// Forgets files that were missing at two looks in a row. Returns whether a file was forgotten,
    /// went missing or came back.
    private mutating func dropMissing(_ present: Set<String>) -> Bool {
        let before = files.count
        files = files.filter { present.contains($0.key) || !$0.value.isMissing }
        var isChanged = files.count < before
        for name in files.keys {
            let isMissing = !present.contains(name)
            if files[name]?.isMissing != isMissing { isChanged = true }
            files[name]?.isMissing = isMissing
        }
        return isChanged
    }

    private mutating func setFolderProblem(_ problem: String?, _ news: inout [News]) {
        if let problem, problem != folderProblem {
            news.append(.wrong(path: folder.path, problem: problem, keeps: !inEffect.isEmpty))
        }
        folderProblem = problem
    }

    /// Reads the file if it may have changed. Returns false if there is nothing new.
    private mutating func read(_ name: String) -> Bool {
        let before = files[name]
        var file = before ?? File()
        do throws(TextFileError) {
            if try file.detector.look(at: [folder.path(of: name)]) == .unchanged { return false }
            file.take(try content(of: name))
        } catch {
            // The next look reads the file again. The same fault is nothing new then.
            let fault = "cannot be read: \(error)"
            if before?.fault == fault, before?.detector.hasLooked == false { return false }
            file.detector = ChangeDetector()
            file.fault = fault
        }
        files[name] = file
        return true
    }

    /// Returns the file's schedule, or why it is not valid. Throws only errors that may be gone at
    /// the next look although the file is the same.
    private func content(
        of name: String
    ) throws(TextFileError) -> Result<ScheduleReader.Content, Rejection> {
        do throws(TextFileError) {
            let text = try TextFile.read(
                folder.path(of: name), bytesMax: ScheduleReader.fileBytesMax)
            if isForeign(name), !text.contains("app_id") { return .success(.init()) }
            do throws(Rejection) {
                return .success(try ScheduleReader.read(text.utf8.span, shape: shape))
            } catch {
                return .failure(error)
            }
        } catch {
            if isForeign(name), !name.lowercased().contains("schedul") { return .success(.init()) }
            if case .system = error { throw error }
            return .failure(Rejection("cannot be read: \(error)"))
        }
    }

    private func isForeign(_ name: String) -> Bool {
        isShared && files[name]?.content.schedules.isEmpty != false
    }

    /// Decides which file is in effect for each application. Of several files it is the first by
    /// name, but the one already in effect stays while it is only missing for the moment.
    private mutating func decide(_ names: [String], _ news: inout [News]) -> [Scheduled] {
        let missing = files.keys.filter { files[$0]?.isMissing == true }.sorted()
        let counting = Set(inEffect.values.map(\.name))
        var wanted: [AppKey: (name: String, schedule: ZoneSchedule?)] = [:]
        for name in missing.filter(counting.contains) + names {
            files[name]?.rival = nil
            for scheduled in files[name]?.content.schedules ?? [] {
                guard let rival = wanted[scheduled.app]?.name else {
                    wanted[scheduled.app] = (name, scheduled.schedule)
                    continue
                }
                // Two files for one application are no problem while one is missing: the other may
                // replace it.
                let isAlone = [name, rival].contains { files[$0]?.isMissing == true }
                if !isAlone { files[name]?.rival = rival }
            }
        }
        var changes: [Scheduled] = []
        for (app, now) in Self.sorted(wanted)
        where inEffect[app]?.schedule != now.schedule {
            changes.append(Scheduled(app: app, schedule: now.schedule))
            news.append(
                .taken(
                    path: folder.path(of: now.name), app: app,
                    rules: now.schedule?.rules.count ?? 0))
        }
        for (app, before) in Self.sorted(inEffect)
        where wanted[app] == nil {
            changes.append(Scheduled(app: app, schedule: nil))
            news.append(.dropped(path: folder.path(of: before.name), app: app))
        }
        inEffect = wanted
        return changes
    }

    private static func sorted(_ schedules: [AppKey: (name: String, schedule: ZoneSchedule?)]) -> [(
        key: AppKey, value: (name: String, schedule: ZoneSchedule?)
    )] {
        schedules.sorted {
            $0.value.name == $1.value.name
                ? $0.key.precedes(before: $1.key) : $0.value.name < $1.value.name
        }
    }
}
