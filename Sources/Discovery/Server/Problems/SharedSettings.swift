internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Synchronization

/// Compares the settings that must agree with those of the peers. Now and then, a call to a peer
/// has a header with the caller's name and a digest of each group. Callable from any thread.
final class SharedSettings: Sendable {
    enum Group: String, CaseIterable {
        case acls, access, registry, schedules

        /// Continues the names of two nodes.
        var difference: String {
            switch self {
            case .acls: "have different ACLs"
            case .access: "differ in tls.only, admin.tls, admin.auth or auth.trust_loopback"
            case .registry: "have different values in [registry]"
            case .schedules: "have different scheduler files"
            }
        }

        var remedy: String {
            "give all nodes the same" + (self == .acls ? " auth.mode and auth.file" : "")
        }
    }

    /// Nodes of different zones may have the same name.
    struct Peer: Hashable {
        let zone: String
        let name: String
    }

    private struct Heard {
        let digests: [String: String]
        let time: Instant
    }

    static let header: StaticString = "Discovery-Settings"
    /// How often an unchanged header is sent. A peer that has left out three is not compared.
    static let interval = 20 * TimeSpan.second
    private static let peersMax = 1_024
    /// A later release may have more keys, so these are named. The others concern only one node.
    private static let registryKeys = [
        "lease_seconds", "eviction_percent_per_minute", "self_preservation_percent",
        "fail_open_percent", "protection_ceiling_seconds", "tombstone_seconds",
        "metadata_bytes_max", "addrs_max",
    ]

    private let node: Peer
    /// Tells this process from another one with its name.
    private let id = String(UInt64.random(in: .min ... .max), radix: 16)
    private let registry: String
    private let access: Mutex<String>
    private let rights: Rights
    private let scheduler: FileWatcher<SchedulerFolder>?
    private let heard = Mutex<[Peer: Heard]>([:])

    init(_ loaded: Configuration.Loaded, rights: Rights, scheduler: FileWatcher<SchedulerFolder>?) {
        let values = Self.registryKeys.map { key in
            loaded.effective.first { $0.key == "registry.\(key)" }?.value ?? ""
        }
        registry = Self.digest(of: values.joined(separator: " "))
        let identity = loaded.configuration.identity
        node = Peer(zone: identity.zone, name: identity.host)
        access = Mutex(Self.access(of: loaded.configuration))
        (self.rights, self.scheduler) = (rights, scheduler)
    }

    /// `configuration`: the settings that are in effect after a reload.
    func follow(_ configuration: Configuration) {
        access.withLock { $0 = Self.access(of: configuration) }
    }

    private static func access(of configuration: Configuration) -> String {
        let (admin, trusts) = (configuration.adminAccess, configuration.admission.trustsLoopback)
        return digest(of: "\([configuration.tls.isOnly, admin.usesTLS, admin.needsToken, trusts])")
    }

    static func digest(of text: String) -> String {
        String(TokenDigest(of: Array(text.utf8)).description.suffix(12))
    }

    /// In the order of `Group`.
    var own: [String] {
        let schedules = String(scheduler?.status.digest ?? 0, radix: 16)
        return [rights.digest, access.withLock { $0 }, registry, schedules]
    }

    func headerValue(of digests: [String]) -> String {
        let sender = [("zone", node.zone), ("name", node.name), ("id", id)]
        return FormText.join(sender + zip(Group.allCases, digests).map { ($0.rawValue, $1) })
    }

    /// The request must be from a node.
    func note(_ request: borrowing Request, at now: Instant) {
        let pairs = request.withHeader(Self.header) { value -> [(name: String, value: String)] in
            guard let value, value.count <= 2_048 else { return [] }
            return QueryText.pairs(value)
        }
        let digests = Dictionary(pairs.map { ($0.name, $0.value) }) { $1 }
        guard let zone = digests["zone"], let host = digests["name"], digests["id"] != id else {
            return
        }
        let name = Peer(zone: zone, name: host)
        heard.withLock { all in
            if all[name] == nil { all = all.filter { Self.isRecent($0.value, at: now) } }
            guard all.count < Self.peersMax || all[name] != nil else { return }
            all[name] = Heard(digests: digests, time: now)
        }
    }

    private static func isRecent(_ heard: Heard, at now: Instant) -> Bool {
        now - heard.time < 3 * interval
    }

    /// This node's own name is among the keys if another node uses it too.
    func differences(at now: Instant) -> [Peer: [Group]] {
        let own = Array(zip(Group.allCases, own))
        return heard.withLock { $0 }.filter { Self.isRecent($0.value, at: now) }.mapValues { peer in
            own.compactMap { peer.digests[$0.rawValue] ?? $1 == $1 ? nil : $0 }
        }
    }
}
