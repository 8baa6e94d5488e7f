internal import DiscoveryCore
internal import DiscoveryShared

/// The `[store]` table: where a node keeps its records between two starts.
struct StoreSettings: Sendable, Equatable {
    enum Origin {
        case setting
        case stateHome
        /// The folder begins with a literal `~`, so the store fails as on a disk that is missing.
        case missingHome
    }

    /// A folder of this node alone. It is made if it does not exist. A relative path begins where
    /// the node was started. Empty: the records are kept in memory only.
    var folder = ""
    var origin = Origin.setting

    private static let key = "store.folder"
    private static let noStore = "none"
    private static let nameBytesMax = 255

    init() {}

    /// `listen` is the address as it is configured, so that the name is the same at every start.
    init(reading reader: inout SettingReader, home: String?, env: String, listen: ServerAddress) {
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
        folder = "\(home ?? "~/.local/state/discovery")/\(Self.name(env: env, listen: listen))"
        origin = home == nil ? .missingHome : .stateHome
        if origin == .stateHome { reader.note(Self.key, SettingValue.quoted(folder)) }
    }

    /// Like `prod@10.0.0.1_7171`, and different for each pair. Nodes find their stores by this
    /// name, so it must never change.
    static func name(env: String, listen: ServerAddress) -> String {
        func escaped(_ text: String) -> String {
            Percent.encoded(text.utf8) { !HostName.isNameByte($0) }
        }
        let name = "\(escaped(env))@\(escaped(listen.host))_\(listen.port)"
        guard name.utf8.count > nameBytesMax else { return name }
        let digest = TokenDigest(of: Array(name.utf8)).description.suffix(64)
        return "\(name.prefix(64))~\(digest)"
    }

    /// What is wrong with a default folder, as far as the settings tell.
    var warning: String? {
        guard origin == .missingHome else { return nil }
        return "the store has no folder, because HOME is not set: \(Self.remedy)"
    }

    /// Makes a default folder with its parents. The parents of a given folder are never made,
    /// because they may be a disk that is not mounted. Returns what is wrong with a default folder.
    func makeDefaultFolder() -> String? {
        guard origin == .stateHome else { return warning }
        do {
            try StateHome.make(folder)
            return nil
        } catch {
            return "the store's default folder \(folder) cannot be written (\(error)): "
                + Self.remedy
        }
    }

    private static let remedy =
        "give the node a folder with --store or store.folder, or \"none\" to do without a store"
}
