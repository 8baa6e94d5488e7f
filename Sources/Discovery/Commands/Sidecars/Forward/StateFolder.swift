internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import Dispatch
import Glibc
internal import Synchronization

/// The folder of `forward --state`, with one file for each list and each kept write. So damage
/// costs one of them, and a full disk can still forget. A file's time of modification is that of
/// the write's last sign of life, or of the list's last confirmation.
final class StateFolder: Sendable {
    typealias ListChange = RememberedLists.ListChange

    private let path: String
    /// Holds the lock.
    private let descriptor: Int32
    private let servers: [String]
    /// Lists can be large, and no client waits for them to be saved.
    private let queue = DispatchQueue(label: "discovery.forward.state")
    private let batchCount = Atomic(0)
    private let hasWarned = Atomic(false)

    private static let (listPrefix, writePrefix, asideSuffix) = ("list-", "write-", ".tmp")

    init(_ path: String, servers: [String]) throws(TextFileError) {
        if unsafe mkdir(path, 0o700) != 0, errno != EEXIST { throw .lastOfSystem }
        let folder = unsafe open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { throw .lastOfSystem }
        guard flock(folder, LOCK_EX | LOCK_NB) == 0 else {
            close(folder)
            throw .system("another process uses it")
        }
        (self.path, descriptor, self.servers) = (path, folder, servers)
    }

    deinit { close(descriptor) }

    var isSaving: Bool { batchCount.load(ordering: .relaxed) > 0 }

    func waitUntilSaved() { queue.sync {} }

    // MARK: Taking over

    /// Renames the first unused folder whose files name one of the nodes or their cluster, and
    /// returns its former path. The nodes are asked only if the addresses do not decide.
    static func takeOver(oneOf paths: [String], as own: String, nodes: [ServerAddress]) -> String? {
        let servers = nodes.map { "\($0)" }
        let unused = paths.compactMap { path -> (folder: StateFolder, homes: [ClusterHome])? in
            let folder: StateFolder
            do { folder = try StateFolder(path, servers: servers) } catch { return nil }
            return (folder, folder.names.compactMap { folder.file($0)?.home })
        }
        func first(at home: ClusterHome) -> StateFolder? {
            unused.first { $0.homes.contains(where: home.admits) }?.folder
        }
        var found = first(at: ClusterHome(cluster: nil, servers: servers))
        if found == nil, unused.contains(where: { $0.homes.contains { $0.cluster != nil } }) {
            do {
                let cluster = try RegistryConnection(nodes).askForCluster()
                found = first(at: ClusterHome(cluster: cluster, servers: servers))
            } catch {
                return nil
            }
        }
        guard let found, unsafe rename(found.path, own) == 0 else { return nil }
        return withExtendedLifetime(found) { found.path }
    }

    private func file(_ name: String) -> StateFile? { read(name).flatMap { StateFile($0.0) } }

    // MARK: Loading

    /// `token`: the mark of the token of `forward`.
    func load(into agent: inout Agent, token: String, at now: Moment) {
        let names = names.filter { $0.hasPrefix(Self.listPrefix) || $0.hasPrefix(Self.writePrefix) }
        for name in names.sorted(by: { ($0.count, $0) < ($1.count, $1) }) {
            if name.hasSuffix(Self.asideSuffix) {
                unsafe unlinkat(descriptor, name, 0)
                continue
            }
            if !load(name, into: &agent, token: token, at: now) {
                let content = name.hasPrefix(Self.listPrefix) ? "a list" : "an acknowledged write"
                CommandOutput.note("warning: \(path)/\(name) is unreadable, so \(content) is lost")
                unsafe renameat(descriptor, name, descriptor, "damaged-" + name)
            }
        }
    }

    private func load(_ name: String, into agent: inout Agent, token: String, at now: Moment)
        -> Bool
    {
        guard let (bytes, modified) = read(name), let file = StateFile(bytes) else { return false }
        func instant(_ time: WallTime) -> Instant { now.monotonic - max(.zero, now.wall - time) }
        let time = instant(modified)
        if name.hasPrefix(Self.writePrefix) {
            guard let id = Int(name.dropFirst(Self.writePrefix.count)), let request = file.request
            else { return false }
            return agent.restore(
                request, id: id, home: file.home, lastSign: time,
                acknowledged: file.acknowledged.map(instant))
        }
        guard let (key, list) = file.list(confirmed: time) else { return false }
        let own = Self.name(of: key)
        // Without a node in common, the list is from another cluster. Two files of an earlier
        // release may now have one key.
        if file.servers.contains(where: servers.contains), file.token ?? token == token,
            agent.lists[key]?.confirmed ?? .min <= time
        {
            agent.lists.restore(list, for: key, at: now.monotonic)
            if file.token == nil { agent.lists.changes[key] = .content }
            unsafe renameat(descriptor, name, descriptor, own)
        } else if name != own || agent.lists[key] == nil {
            unsafe unlinkat(descriptor, name, 0)
        }
        return true
    }

    private static func name(of key: ListKey) -> String {
        let headers = key.request.headers.fields.map { "\($0): \($1)" }
        let parts = [key.target] + headers + (key.audience == .everybody ? ["*"] : [])
        return listPrefix + StateFile.digest(of: ArraySlice(parts.joined(separator: "\n").utf8))
    }

    private var names: [String] {
        do { return try Folder(path: path).names(countMax: .max) } catch { return [] }
    }

    private func read(_ name: String) -> ([UInt8], WallTime)? {
        let file = unsafe openat(descriptor, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var facts = stat()
        guard unsafe fstat(file, &facts) == 0, facts.st_size <= RememberedLists.bytesMax else {
            return nil
        }
        var bytes = [UInt8](repeating: 0, count: facts.st_size)
        guard unsafe Glibc.read(file, &bytes, facts.st_size) == facts.st_size else { return nil }
        let seconds = min(max(0, facts.st_mtim.tv_sec), Int(Int64.max / 1_000_000_000) - 1)
        return (bytes, WallTime(Int64(seconds * 1_000_000_000 + facts.st_mtim.tv_nsec)))
    }

    // MARK: Saving

    /// Returns the problem if the write is not on the disk.
    func save(_ due: DueWrite) -> String? {
        let name = Self.writePrefix + "\(due.id)"
        let problem =
            replace(name, by: StateFile(due, at: Clocks.now))
            ?? (fsync(descriptor) == 0 ? nil : .lastOfSystem)
        guard let problem else { return nil }
        unsafe unlinkat(descriptor, name, 0)
        return "\(path): \(problem)"
    }

    func touch(write id: Int) { unsafe utimensat(descriptor, Self.writePrefix + "\(id)", nil, 0) }

    /// Only a power cut needs the sync, so no delivery waits for it.
    func erase(write id: Int) {
        let name = Self.writePrefix + "\(id)"
        if unsafe unlinkat(descriptor, name, 0) == 0 {
            return queue.async { [self] in fsync(descriptor) }
        }
        if errno == ENOENT { return }
        CommandOutput.note(
            "warning: \(path)/\(name) cannot be removed, so a restart would repeat that write: "
                + "\(TextFileError.lastOfSystem)")
    }

    func save(_ changes: [ListChange], token: String, at now: Moment) {
        batchCount.add(1, ordering: .relaxed)
        queue.async { [self] in
            for change in changes { save(change, token: token, at: now) }
            batchCount.subtract(1, ordering: .relaxed)
        }
    }

    private func save(_ change: ListChange, token: String, at now: Moment) {
        let name = Self.name(of: change.key)
        if let list = change.list {
            let confirmed = now.wall - (now.monotonic - list.confirmed)
            let time = timespec(tv_sec: Int(confirmed.milliseconds / 1_000), tv_nsec: 0)
            if change.change == .age, unsafe utimensat(descriptor, name, [time, time], 0) == 0 {
                return
            }
            let file = StateFile(change.key, list, servers: servers, token: token)
            guard let problem = replace(name, by: file, modified: time) else {
                return hasWarned.store(false, ordering: .relaxed)
            }
            if !hasWarned.exchange(true, ordering: .relaxed) {
                CommandOutput.note("warning: lists cannot be saved in \(path): \(problem)")
            }
        }
        // An outdated file would pass for the confirmed list.
        unsafe unlinkat(descriptor, name, 0)
    }

    /// Only the owner may read the file, because checks and clients' headers hold secrets.
    private func replace(_ name: String, by content: StateFile, modified: timespec? = nil)
        -> TextFileError?
    {
        let code = FileReplacement.replace(
            name, by: content.bytes, aside: name + Self.asideSuffix, in: descriptor, mode: 0o600
        ) { file in
            if let modified { unsafe futimens(file, [modified, modified]) }
            return true
        }
        return code == 0 ? nil : .system(number: code)
    }
}
