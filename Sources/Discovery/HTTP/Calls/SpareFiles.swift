internal import Synchronization

/// Lends the first loop's probes up to half of the files that clients leave unused.
///
/// A borrowed file never counts against a client: as clients come, probes are interrupted.
extension EventLoop {
    /// The files that neither a client nor a probe has.
    package var spareFiles: Int { max(0, unusedFiles - borrowedFiles) }

    private var unusedFiles: Int {
        max(0, limits.connectionsMax - group.connectionCount.load(ordering: .relaxed))
    }

    private var borrowedFiles: Int { group.borrowedFileCount.load(ordering: .relaxed) }

    /// Returns false if no file is left to lend.
    func borrowFile() -> Bool {
        precondition(index == 0, "only the first loop is woken to return files")
        if borrowedFiles >= unusedFiles / 2 { return false }
        group.borrowedFileCount.add(1, ordering: .relaxed)
        return true
    }

    func returnFile() { group.borrowedFileCount.subtract(1, ordering: .relaxed) }

    /// Interrupts the probes that hold more than half of the unused files.
    func reclaimFiles() {
        let excess = borrowedFiles - unusedFiles / 2
        if excess <= 0 { return }
        for probe in Array(probes.values.lazy.filter(\.hasBorrowedFile).prefix(excess)) {
            probe.finish(.interrupted)
        }
    }

    /// Whether probes hold the file of the next client. That client stays in the kernel's backlog
    /// until the end of the first loop's turn, so the process never runs out of files.
    func awaitsBorrowedFile() -> Bool {
        guard borrowedFiles > 0, spareFiles == 0 else { return false }
        group.handles[0].wake()
        return true
    }
}
