internal import DiscoveryPlatform

/// The `[store]` table: where a node keeps its records between two starts.
struct StoreSettings: Sendable, Equatable {
    /// A folder of this node alone. It is made if it does not exist. A relative path begins where
    /// the node was started. Empty: the records are kept in memory only.
    var folder = ""
    /// Nil if the folder is given.
    var defaultFolder: DefaultFolder?

    private static let key = "store.folder"
    private static let noStore = "none"

    init() {}

    /// `listen` is the address as it is configured, so that the name is the same at every start.
    init(
        reading reader: inout SettingReader, home: String, env: String, listen: ServerAddress,
        isAlone: Bool
    ) {
        let given = reader.path(Self.key)
        guard given.isEmpty else {
            folder = given == Self.noStore ? "" : given
            return
        }
        // Port 0 would give all such nodes one folder.
        guard listen.port != 0 else {
            reader.note(Self.key, SettingValue.quoted(Self.noStore))
            return
        }
        let named = DefaultFolder(home: home, env: env, listen: listen, isAlone: isAlone)
        (folder, defaultFolder) = (named.path, named)
        reader.note(Self.key, SettingValue.quoted(folder))
    }
}
