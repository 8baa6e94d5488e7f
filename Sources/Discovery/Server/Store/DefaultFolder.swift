internal import DiscoveryCore
internal import DiscoveryShared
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
    func prepare(logger: Logger) throws(ConfigurationProblems) {
        if !StateHome.has(path) { try takeOver(logger: logger) }
        do {
            try StateHome.make(path)
        } catch {
            let problem = "the store's default folder \(path) cannot be written (\(error))"
            // A folder that exists may have a store that can still be read.
            if isAlone, !StateHome.has(path) { throw refusal(problem) }
            logger.error("\(problem): \(Self.remedy)")
        }
    }

    private func takeOver(logger: Logger) throws(ConfigurationProblems) {
        let unused = StateHome.folders(in: home, prefix: "\(Self.escaped(env))@", port: listen.port)
            .filter(UnusedStore.exists)
        guard let former = unused.first else { return }
        let list = unused.joined(separator: ", ")
        // The records of a trial must not leak into a cluster.
        guard isAlone else {
            return logger.warning(
                """
                this node has seeds, so it leaves the store of another address alone: to use that \
                store, give its folder with --store
                """, metadata: ["unused": "\(list)"])
        }
        guard unused.count == 1 else {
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
