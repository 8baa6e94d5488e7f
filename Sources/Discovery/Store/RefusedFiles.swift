internal import FoundationEssentials

/// The stores that a node has refused. They may hold the only copy of a write, so each is a problem
/// until an operator deletes or restores it.
package enum RefusedFiles {
    static let label = "outdated"
    /// Release 1.6 has also set aside the stores of other clusters.
    private static let prefixes = ["registry.\(label).", "registry.foreign."]

    package static func exist(in folder: String) -> Bool {
        do {
            return try FileManager.default.contentsOfDirectory(atPath: folder).contains(where: has)
        } catch {
            return false
        }
    }

    /// Renames the file, if it is a refused store, so that it is no problem any more. Returns its
    /// new name.
    static func noteRestored(_ path: String) throws(StoreError) -> String? {
        let refused = try Files.links(from: path).first {
            StoreFolder.owns($0) && has(name: Files.name(of: $0))
        }
        guard let refused else { return nil }
        return try StoreFolder.keep(refused, as: "restored")
    }

    private static func has(name: String) -> Bool {
        name.hasSuffix(".db") && prefixes.contains(where: name.hasPrefix)
    }
}
