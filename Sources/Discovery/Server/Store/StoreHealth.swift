internal import DiscoveryStore
internal import DiscoveryWire
internal import Glibc
internal import Synchronization

/// Logs and counts what happens to the store. Callable from any thread.
final class StoreHealth: Sendable {
    let folder: String
    private let logger: Logger
    private let failures = Atomic<UInt64>(0)
    private let hasFailed = Atomic(false)
    private let lacksSpace = Atomic(false)
    private let hasMarker = Atomic(false)
    private let hasRefused = Atomic(false)
    let work: HangWatch

    private static let freeBytesMin = 1_048_576.0

    init(folder: String, logger: Logger, hangSeconds: Int) {
        (self.folder, self.logger) = (folder, logger)
        work = HangWatch(seconds: hangSeconds)
    }

    var failuresTotal: UInt64 { failures.load(ordering: .relaxed) }
    var isWorking: Bool { !hasFailed.load(ordering: .relaxed) }

    var isHung: Bool { work.isHung }
    var isDiskFull: Bool { lacksSpace.load(ordering: .relaxed) }
    var hasRefusedFile: Bool { hasRefused.load(ordering: .relaxed) }

    /// Whether the store had a `LossMarker` when it was last looked at.
    var isLost: Bool { hasMarker.load(ordering: .relaxed) }

    /// Returns whether `isLost` has changed. Blocks while the disk hangs.
    func lookForMarker() -> Bool {
        let exists = LossMarker(in: folder).exists
        return hasMarker.exchange(exists, ordering: .relaxed) != exists
    }

    /// Blocks while the disk hangs.
    func inspectFolder() {
        hasRefused.store(RefusedFiles.exist(in: folder), ordering: .relaxed)
        // SQLite reuses the space of its log, so writes can succeed on a full disk for a long time.
        var disk = statvfs()
        // Some file systems report no size at all.
        let hasSize = unsafe statvfs(folder, &disk) == 0 && disk.f_blocks > 0
        let freeBytes = Double(disk.f_bavail) * Double(disk.f_frsize)
        lacksSpace.store(hasSize && freeBytes < Self.freeBytesMin, ordering: .relaxed)
    }

    func succeeded() { hasFailed.store(false, ordering: .relaxed) }

    func failed(_ error: any Error) {
        note(.problem("\(error)"))
        hasFailed.store(true, ordering: .relaxed)
    }

    func cannotStart(because reason: String) {
        failures.add(1, ordering: .relaxed)
        hasFailed.store(true, ordering: .relaxed)
        logger.error(
            "the store cannot be used: this node starts without its records, and keeps trying",
            metadata: ["folder": "\(folder)", "reason": "\(reason)"])
    }

    func note(_ note: Store.Note) {
        switch note {
        case .migrated(let format, let kept):
            logger.notice(
                "the store is migrated, and the former file is kept",
                metadata: [
                    "from": "\(format.rawValue)", "to": "\(StoreFormat.current.rawValue)",
                    "kept": "\(folder)/\(kept)",
                ])
        case .lost(let cause, let kept):
            failures.add(1, ordering: .relaxed)
            logger.error(
                """
                this node starts without its store: wait until it has copied from another node, \
                restore a backup, or accept the loss by deleting the marker
                """,
                metadata: [
                    "reason": "\(cause)", "kept": "\(kept.map { "\(folder)/\($0)" } ?? "nothing")",
                    "marker": "\(LossMarker(in: folder).path)",
                ])
        case .refused(let cause, let kept):
            logger.warning(
                "the store is set aside, and this node copies the registry from its peers",
                metadata: ["reason": "\(cause)", "kept": "\(folder)/\(kept)"])
        case .incomplete(let cause):
            failures.add(1, ordering: .relaxed)
            logger.error(
                """
                the store has lost records: wait until this node has copied from another node, \
                restore a backup, or accept the loss by deleting the marker
                """,
                metadata: ["reason": "\(cause)", "marker": "\(LossMarker(in: folder).path)"])
        case .problem(let reason):
            failures.add(1, ordering: .relaxed)
            logger.error(
                "the store has a problem: the node keeps serving, and retries failed writes",
                metadata: ["reason": "\(reason)"])
        }
    }
}
