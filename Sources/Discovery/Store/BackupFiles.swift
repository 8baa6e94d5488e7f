package import DiscoveryCore
internal import DiscoveryWire

/// What commands do with files while no node uses them. A backup is a store's file like any other,
/// so later releases open it through the same migrations.
package enum Backup {
    package struct Outcome {
        package let stored: Transaction?
        /// Rows that are damaged or of an unknown kind. They are in the table `unreadable`.
        package let unreadableCount: Int
        /// The name of the folder's former file; nil if there was none.
        package let kept: String?
        /// The new name of the restored file; nil unless it was one of the `RefusedFiles`.
        package let renamed: String?

        fileprivate init(_ contents: Contents, kept: String?, renamed: String?) {
            (stored, unreadableCount) = (contents.stored, contents.unreadable.count)
            (self.kept, self.renamed) = (kept, renamed)
        }
    }

    package static func exists(_ path: String) -> Bool { Files.status(path) != nil }

    /// Replaces an earlier backup only when the new one is complete. If the earlier one has a
    /// permanent instance, a drain or a rule of which the new one knows nothing, the node may have
    /// lost data: that backup then stays under the path that is returned.
    ///
    /// A symbolic link stays, and the file that it names is written.
    @discardableResult
    package static func write(_ stored: Transaction, to name: String) throws(StoreError) -> String?
    {
        let links = try Files.links(from: name)
        let path = links.last ?? name
        // A log would be applied to the new file.
        if links.contains(where: StoreFolder.owns) || Files.user(of: path) != nil
            || Files.status("\(path)-wal") != nil
        {
            throw StoreError("\(name) is the file of a store, or is open in another program")
        }
        try Files.refuseSpecial(path)
        var kept: String?
        if let earlier = backup(at: path),
            hasAction(earlier.stored, unknownTo: stored)
                || hasPermanentInstance(earlier.stored, unknownTo: stored)
        {
            let copy = "\(path).\((stored.time - .epoch) / TimeSpan.second)"
            try StoreFile.create(copy, earlier)
            kept = copy
        }
        try StoreFile.create(path, Contents(stored: stored))
        return kept
    }

    /// Nil if there is no file, or one that is no backup.
    private static func backup(at path: String) -> Contents? {
        do { return try read(path) } catch { return nil }
    }

    /// A node remembers the end of a drain or a traffic rule for a while, so that is known too.
    private static func hasAction(_ earlier: Transaction?, unknownTo stored: Transaction) -> Bool {
        func length(_ row: Transaction.Row) -> TimeSpan? { row.record?.rule?.length }
        let known = Set(stored.rows.lazy.filter { length($0) != nil }.map(\.key))
        return (earlier?.rows ?? []).contains { row in
            guard let length = length(row), let begin = row.heard else { return false }
            let wholeSchedule = OperatorRule.Subject.schedule(row.key.app).key
            let isOfSchedule =
                row.key.isTrafficRule && OperatorRule.Subject(row.key)?.kind.isShaping != true
            return begin + length > stored.time && !known.contains(row.key)
                && !(isOfSchedule && known.contains(wholeSchedule))
        }
    }

    /// A deregistered instance has a tombstone, so that is known too.
    private static func hasPermanentInstance(_ earlier: Transaction?, unknownTo stored: Transaction)
        -> Bool
    {
        var unknown = Set((earlier?.rows ?? []).lazy.filter(\.isPermanentInstance).map(\.key))
        for row in stored.rows where !unknown.isEmpty { unknown.remove(row.key) }
        return !unknown.isEmpty
    }

    /// Makes the file the store of the folder. Changes nothing unless the file can be read.
    package static func restore(_ path: String, into folder: String) throws -> Outcome {
        var contents = try read(path)
        contents.stored?.isRestoredBackup = true
        let stamp = WriteStamp(in: folder)
        // The folder's numbers go on, wherever the file comes from.
        contents.number = stamp.number ?? 0
        let kept = try StoreFolder(folder)
            .replace(with: contents, keepingAs: "replaced", isCopy: false)
        stamp.remove()
        LossMarker(in: folder).remove()
        do {
            return Outcome(contents, kept: kept, renamed: try RefusedFiles.noteRestored(path))
        } catch {
            throw StoreError("\(path) is restored, but cannot be renamed: \(error)")
        }
    }

    private static func read(_ path: String) throws(StoreError) -> Contents {
        try Files.refuseSpecial(path)
        let (contents, format): (Contents, StoreFormat?)
        do {
            (contents, format) = try StoreFile.read(path, forCopy: true)
        } catch {
            throw error.description.hasPrefix(path) ? error : StoreError("\(path): \(error)")
        }
        guard format != nil else { throw StoreError("\(path) is neither a backup nor a store") }
        return contents
    }
}
