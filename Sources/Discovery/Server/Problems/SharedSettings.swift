internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire
internal import Synchronization

/// Compares the settings that must agree with those of the peers. Now and then, a call to a peer
/// has a header with the caller's name and a digest of each group. Callable from any thread.
final class SharedSettings: Sendable {
    enum Group: String, CaseIterable {
        case acls, registry, schedules

        /// Continues the names of two nodes.
        var difference: String {
            switch self {
            case .acls: "have different ACLs: give all nodes the same auth.mode and auth.file"
            case .registry: "have different values in [registry]: give all nodes the same"
            case .schedules: "have different scheduler files: give all nodes the same"
            }
        }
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

    private let name: String
    private let registry: String
    private let rights: Rights
    private let scheduler: FileWatcher<SchedulerFolder>?
    /// By the name of the peer.
    private let heard = Mutex<[String: Heard]>([:])

    init(_ loaded: Configuration.Loaded, rights: Rights, scheduler: FileWatcher<SchedulerFolder>?) {
        let values = Self.registryKeys.map { key in
            loaded.effective.first { $0.key == "registry.\(key)" }?.value ?? ""
        }
        registry = Self.digest(of: values.joined(separator: " "))
        (name, self.rights, self.scheduler) = (
            loaded.configuration.identity.host, rights, scheduler
        )
    }

    static func digest(of text: String) -> String {
        String(TokenDigest(of: Array(text.utf8)).description.suffix(12))
    }

    /// In the order of `Group`.
    var own: [String] {
        [rights.digest, registry, String(scheduler?.status.digest ?? 0, radix: 16)]
    }

    func headerValue(of digests: [String]) -> String {
        FormText.join([("name", name)] + zip(Group.allCases, digests).map { ($0.rawValue, $1) })
    }

    /// The request must be from a node.
    func note(_ request: borrowing Request, at now: Instant) {
        let pairs = request.withHeader(Self.header) { value -> [(name: String, value: String)] in
            guard let value, value.count <= 2_048 else { return [] }
            return QueryText.pairs(value)
        }
        let digests = Dictionary(pairs.map { ($0.name, $0.value) }) { $1 }
        guard let name = digests["name"] else { return }
        heard.withLock { all in
            if all[name] == nil { all = all.filter { Self.isRecent($0.value, at: now) } }
            guard all.count < Self.peersMax || all[name] != nil else { return }
            all[name] = Heard(digests: digests, time: now)
        }
    }

    private static func isRecent(_ heard: Heard, at now: Instant) -> Bool {
        now - heard.time < 3 * interval
    }

    /// By the name of the peer.
    func differences(at now: Instant) -> [String: [Group]] {
        let own = Array(zip(Group.allCases, own))
        return heard.withLock { $0 }.filter { Self.isRecent($0.value, at: now) }.mapValues { peer in
            own.filter { group, digest in peer.digests[group.rawValue] ?? digest != digest }.map(
                \.0)
        }
    }
}
