internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Synchronization

/// Compares the settings that must agree with those of the peers. Now and then, a call to a peer
/// has a header with the caller's name and a digest of each group, and one of the caller's
/// problems. Callable from any thread.
final class SharedSettings: Sendable {
    enum Group: String, CaseIterable {
        case acls, access, registry, schedules

        /// What the nodes differ in.
        var subject: String {
            switch self {
            case .acls: "the ACLs"
            case .access: "tls.only, admin.tls, admin.auth or auth.trust_loopback"
            case .registry: "the values of [registry]"
            case .schedules: "the scheduler files"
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

    /// What a node says of itself.
    struct Digests: Equatable {
        /// A later release may leave a group out.
        var groups: [Group: String] = [:]
        /// Empty if the node has no problem that its peers should show.
        var problems = ""
    }

    private struct Heard {
        let digests: Digests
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
    private let problems = Mutex("")
    private let rights: Rights
    private let scheduler: FileWatcher<SchedulerFolder>?
    private let peers = Mutex<[Peer: Heard]>([:])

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

    func tell(problems digest: String) { problems.withLock { $0 = digest } }

    var own: Digests {
        let schedules = String(scheduler?.status.digest ?? 0, radix: 16)
        let all = [rights.digest, access.withLock { $0 }, registry, schedules]
        return Digests(
            groups: Dictionary(uniqueKeysWithValues: zip(Group.allCases, all)),
            problems: problems.withLock { $0 })
    }

    func headerValue(of digests: Digests) -> String {
        let sender = [("zone", node.zone), ("name", node.name), ("id", id)]
        let groups = Group.allCases.map { ($0.rawValue, digests.groups[$0] ?? "") }
        return FormText.join(sender + groups + [("problems", digests.problems)])
    }

    /// The request must be from a node.
    func note(_ request: borrowing Request, at now: Instant) {
        let pairs = request.withHeader(Self.header) { value -> [(name: String, value: String)] in
            guard let value, value.count <= 2_048 else { return [] }
            return QueryText.pairs(value)
        }
        let values = Dictionary(pairs.map { ($0.name, $0.value) }) { $1 }
        guard let zone = values["zone"], let host = values["name"], values["id"] != id else {
            return
        }
        let name = Peer(zone: zone, name: host)
        var digests = Digests(problems: values["problems"] ?? "")
        for group in Group.allCases { digests.groups[group] = values[group.rawValue] }
        peers.withLock { all in
            if all[name] == nil { all = all.filter { Self.isRecent($0.value, at: now) } }
            guard all.count < Self.peersMax || all[name] != nil else { return }
            all[name] = Heard(digests: digests, time: now)
        }
    }

    private static func isRecent(_ heard: Heard, at now: Instant) -> Bool {
        now - heard.time < 3 * interval
    }

    /// This node's own name is among the keys if another node uses it too.
    func heard(at now: Instant) -> [Peer: Digests] {
        peers.withLock { $0 }.filter { Self.isRecent($0.value, at: now) }.mapValues(\.digests)
    }
}

extension NodeStatus.Member {
    /// Nil while the node's name is unknown.
    var peer: SharedSettings.Peer? { name.map { .init(zone: entry.zone, name: $0) } }
}
