internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryStore

/// The folder of a node that is given none. It is named by the listening address, so a node whose
/// address has changed has to look for its former folder.
struct DefaultFolder: Sendable, Equatable {
    let home: String
    let env: String
    let listen: ServerAddress
    /// Whether the node has no seed but itself, so that its store has the only copy of its records.
    let isAlone: Bool

    private static let nameBytesMax = 255
    private static let remedy =
        "give the node a folder with --store or store.folder, or \"none\" to do without a store"

    var path: String { "\(home)/\(Self.name(env: env, listen: listen))" }

    /// Like `prod@10.0.0.1_7171`, and different for each pair. Nodes find their stores by this
    /// name, so it must never change.
    static func name(env: String, listen: ServerAddress) -> String {
        let name = "\(escaped(env))@\(escaped(listen.host))_\(listen.port)"
        guard name.utf8.count > nameBytesMax else { return name }
        let digest = TokenDigest(of: Array(name.utf8)).description.suffix(64)
        return "\(name.prefix(64))~\(digest)"
    }

    private static func escaped(_ text: String) -> String {
        Percent.encoded(text.utf8) { !HostName.isNameByte($0) }
    }

    /// Takes the former folder over, or makes a new one with its parents. The parents of a given
    /// folder are never made, because they may be a disk that is not mounted.
    ///
    /// Throws if the node must not start.
    func prepare(clusterName: String, logger: Logger) throws(ConfigurationProblems) {
        if !StateHome.has(path) { try takeOver(clusterName, logger) }
        do {
            try StateHome.make(path)
        } catch {
            let problem = "the store's default folder \(path) cannot be written (\(error))"
            // A folder that exists may have a store that can still be read.
            if isAlone, !StateHome.has(path) { throw refusal(problem) }
            logger.error("\(problem): \(Self.remedy)")
        }
    }

    private func takeOver(_ clusterName: String, _ logger: Logger) throws(ConfigurationProblems) {
        let unused = StateHome.folders(in: home, prefix: "\(Self.escaped(env))@", port: listen.port)
            .filter(UnusedStore.exists)
        if unused.isEmpty { return }
        // A trial must neither leak into a cluster, nor take the store of a stopped member.
        let own = unused.filter { folder in
            isAlone
                && UnusedStore.label(in: folder).map {
                    !$0.hasKnownPeer && $0.cluster == clusterName
                }
                    != false
        }
        guard let former = own.first else {
            return logger.warning(
                """
                this node leaves the store of another address alone, because the node or the store \
                belongs to a cluster: to use that store, give its folder with --store
                """, metadata: ["unused": "\(unused.joined(separator: ", "))"])
        }
        guard own.count == 1 else {
            let list = own.joined(separator: ", ")
            throw refusal("several stores have this node's env and port (\(list))")
        }
        do {
            try UnusedStore.move(former, to: path)
        } catch {
            throw refusal("the store in \(former) cannot be taken over (\(error))")
        }
        logger.notice(
            "this node has taken over the store of its former address",
            metadata: ["from": "\(former)", "to": "\(path)"])
    }

    private func refusal(_ problem: String) -> ConfigurationProblems {
        ConfigurationProblems(all: [.refused("\(problem): \(Self.remedy)")])
    }
}
