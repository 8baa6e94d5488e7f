internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Synchronization

/// The instances of one importer at the nodes.
struct ImportedInstances: Sendable {
    /// A write that a node has answered.
    typealias Written = (write: ImportWrite, refusal: ImportWrite.Refusal?)

    let registry: RegistryConnection
    let env: String
    /// The value of `ImporterConventions.sourceKey`.
    let source: String
    /// Only a mirror has one.
    var url: SourceURL?

    /// A node answers a write when its peers have it, so many are under way.
    static let writesAtOnce = 32
    private static let callSeconds = 5

    /// The same instances at one node, without failover.
    func at(_ node: ServerAddress) throws(CommandFailure) -> ImportedInstances {
        ImportedInstances(registry: try registry.at(node), env: env, source: source, url: url)
    }

    func owns(copyOf url: String?) -> Bool { self.url?.owns(copyOf: url) ?? true }

    /// What to say about these copies of other sources.
    func notes(onOthers copies: some Sequence<WantedInstance>) -> [String] {
        let name = source.drop { $0 != "/" }.dropFirst()
        return Set(copies.compactMap(\.sourceURL)).sorted().map {
            "leaving the copies of \($0) alone. If that is this source too, give --name \(name). "
                + "Otherwise, give each mirror a --name of its own"
        }
    }

    /// Nil while no node gives lists, as under startup protection. `partial`: such a node gives
    /// what it has so far.
    func read(partial: Bool = false) throws(CommandFailure) -> [ImportKey: WantedInstance]? {
        try readWithCoverage(partial: partial)?.held
    }

    /// As `read`. The coverage is cut if the source has instances that the token may not write.
    func readWithCoverage(partial: Bool = false) throws(CommandFailure) -> (
        held: [ImportKey: WantedInstance], coverage: Coverage
    )? {
        let seconds = partial ? Self.callSeconds : 30
        guard let data = try get([("partial", "\(partial)")], seconds: seconds) else { return nil }
        let all = data.instances.lazy.map {
            (ImportKey(app: $0.appid, zone: $0.zone, hostname: $0.hostname), WantedInstance($0))
        }
        // A list counts as whole only if the node says so.
        return (Dictionary(all) { $1 }, Coverage(isTruncated: data.isTruncated != false))
    }

    /// Nil as for `read`.
    func digest(partial: Bool = false) throws(CommandFailure) -> UInt64? {
        try get([("digest_only", "true"), ("partial", "\(partial)")], seconds: Self.callSeconds)
            .flatMap { UInt64($0.digest, radix: 16) }
    }

    private func get(_ more: NameValuePairs, seconds: Int) throws(CommandFailure) -> API.Imported? {
        let response = try registry.ask(
            .imported, [("env", env), ("source", source)] + more, seconds: seconds)
        return response.code == .notReady ? nil : try response.data(API.Imported.self)
    }

    /// Instances that take traffic go first, so that no app is empty in between. Throws if no node
    /// answers a write, which may or may not have taken effect. Before that, `note` gets every
    /// answered write, on the caller's thread.
    func write(_ writes: [ImportWrite], note: (Written) -> Void) throws(CommandFailure) {
        try writeAtOnce(writes.filter { $0.result?.status == .up }, note)
        try writeAtOnce(writes.filter { $0.result?.status != .up }, note)
    }

    private func writeAtOnce(_ writes: [ImportWrite], _ note: (Written) -> Void)
        throws(CommandFailure)
    {
        // An ACL refuses all instances of an app alike, and they must not hold up the others.
        let forbidden = Mutex<[String: ImportWrite.Refusal]>([:])
        let (written, failure) = sideBySide(writes, threadsMax: Self.writesAtOnce) {
            write throws(CommandFailure) -> ImportWrite.Refusal? in
            if let refusal = forbidden.withLock({ $0[write.key.app] }) { return refusal }
            let refusal = try send(write)
            if refusal?.code == .forbidden { forbidden.withLock { $0[write.key.app] = refusal } }
            return refusal
        }
        for answered in written { note(answered) }
        if let failure { throw failure }
    }

    private func send(_ write: ImportWrite) throws(CommandFailure) -> ImportWrite.Refusal? {
        let key = write.key
        var fields = [
            ("env", env), ("appid", key.app), ("zone", key.zone), ("hostname", key.hostname),
        ]
        let route: Route
        switch write {
        case .cancel: route = .cancel
        case .register(_, let instance):
            route = .register
            // With leases, a dead importer would put all other apps under self-preservation.
            let entries =
                [
                    (Declarations.leaseKey, Declarations.permanent),
                    (ImporterConventions.sourceKey, source),
                ]
                + (url.map { [(ImporterConventions.urlKey, $0.text)] } ?? [])
                + instance.metadata.sorted(by: <).map { ($0.key, $0.value) }
            let metadata = JSONMap(entries).tree
            fields += [("status", "\(instance.status.rawValue)"), ("metadata", metadata.json)]
            fields += [("version", instance.version)] + instance.addresses.map { ("addrs", $0) }
        }
        do {
            let response = try registry.ask(route, fields, seconds: Self.callSeconds)
            if [.success, .notFound].contains(response.code) { return nil }
            return .init(code: response.code, message: response.message)
        } catch {
            // One instance that is too large for a request must not stop the others.
            guard case .refused(let code, let message) = error else { throw error }
            return .init(code: code, message: message)
        }
    }
}

extension WantedInstance {
    /// Without the entries that every write of an importer adds.
    init(_ held: API.ImportedInstance) {
        let added = [
            Declarations.leaseKey, ImporterConventions.sourceKey, ImporterConventions.urlKey,
        ]
        let own = held.metadata.entries.filter { !added.contains($0.name) }
        self.init(
            status: held.status == 1 ? .up : .waiting, addresses: held.addrs,
            metadata: Dictionary(own.map { ($0.name, $0.value) }) { $1 }, version: held.version,
            sourceURL: held.metadata[ImporterConventions.urlKey])
    }
}
