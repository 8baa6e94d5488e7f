internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// The instances of one importer at the nodes.
struct ImportedPods: Sendable {
    /// A write that a node has answered.
    typealias Written = (write: PodWrite, refusal: PodWrite.Refusal?)

    let registry: RegistryConnection
    let env: String
    /// The value of `Imports.sourceKey`.
    let source: String

    /// A node answers a write when its peers have it, so many are under way.
    static let writesAtOnce = 32
    private static let callSeconds = 5

    /// The same instances at one node, without failover.
    func at(_ node: Endpoint) throws(CommandFailure) -> ImportedPods {
        ImportedPods(registry: try RegistryConnection([node]), env: env, source: source)
    }

    /// Nil while no node gives lists, as after an empty start. `partial`: such a node gives what it
    /// has so far.
    func read(partial: Bool = false) throws(CommandFailure) -> [Pod.Key: Pod]? {
        let seconds = partial ? Self.callSeconds : 30
        guard let data = try get([("partial", "\(partial)")], seconds: seconds) else { return nil }
        let pods = data.instances.lazy.map {
            (Pod.Key(app: $0.appid, zone: $0.zone, hostname: $0.hostname), Pod($0))
        }
        return Dictionary(pods) { $1 }
    }

    /// Nil as for `read`.
    func digest(partial: Bool = false) throws(CommandFailure) -> UInt64? {
        try get([("digest_only", "true"), ("partial", "\(partial)")], seconds: Self.callSeconds)
            .flatMap { UInt64($0.digest, radix: 16) }
    }

    private func get(_ more: Fields, seconds: Int) throws(CommandFailure) -> API.Imported? {
        let answer = try registry.ask(
            .imported, [("env", env), ("source", source)] + more, seconds: seconds)
        return answer.code == -500 ? nil : try answer.data(API.Imported.self)
    }

    /// Pods that take traffic go first, so that no app is empty in between. Throws if no node
    /// answers a write, which may or may not have taken effect. Before that, `note` gets every
    /// answered write, on the caller's thread.
    func write(_ writes: [PodWrite], note: (Written) -> Void) throws(CommandFailure) {
        try writeAtOnce(writes.filter { $0.result?.status == .up }, note)
        try writeAtOnce(writes.filter { $0.result?.status != .up }, note)
    }

    private func writeAtOnce(_ writes: [PodWrite], _ note: (Written) -> Void) throws(CommandFailure)
    {
        let state = Mutex((waiting: writes, written: [Written](), failure: CommandFailure?.none))
        // An ACL refuses all pods of an app alike, and they must not hold up the others.
        let forbidden = Mutex<[String: PodWrite.Refusal]>([:])
        let group = DispatchGroup()
        for _ in 0..<min(writes.count, Self.writesAtOnce) {
            // The global queue would run only as many blocked calls as there are cores.
            DispatchQueue(label: "discovery.import").async(group: group) {
                do throws(CommandFailure) {
                    while let write = state.withLock({ $0.waiting.popLast() }) {
                        var refusal = forbidden.withLock { $0[write.key.app] }
                        if refusal == nil { refusal = try send(write) }
                        if refusal?.code == -403 {
                            forbidden.withLock { $0[write.key.app] = refusal }
                        }
                        state.withLock { $0.written.append((write, refusal)) }
                    }
                } catch {
                    state.withLock { ($0.waiting, $0.failure) = ([], error) }
                }
            }
        }
        group.wait()
        let (_, written, failure) = state.withLock { $0 }
        for answered in written { note(answered) }
        if let failure { throw failure }
    }

    private func send(_ write: PodWrite) throws(CommandFailure) -> PodWrite.Refusal? {
        let key = write.key
        var fields = [
            ("env", env), ("appid", key.app), ("zone", key.zone), ("hostname", key.hostname),
        ]
        let route: Route
        switch write {
        case .cancel: route = .cancel
        case .register(_, let pod):
            route = .register
            // With leases, a dead importer would put all other apps under self-preservation.
            let entries =
                [(Declarations.leaseKey, Declarations.permanent), (Imports.sourceKey, source)]
                + pod.metadata.sorted(by: <).map { ($0.key, $0.value) }
            let metadata = JSONMap(entries).tree
            fields += [("status", "\(pod.status.rawValue)"), ("metadata", metadata.json)]
            fields += pod.addresses.map { ("addrs", $0) }
        }
        do {
            let answer = try registry.ask(route, fields, seconds: Self.callSeconds)
            if [0, -404].contains(answer.code) { return nil }
            return .init(code: answer.code, message: answer.message)
        } catch {
            // One pod that is too large for a request must not stop the others.
            guard case .refused(let code, let message) = error else { throw error }
            return .init(code: code, message: message)
        }
    }
}
