/// What an instance declares in its metadata: how long it lives, and its checks. Every client can
/// send metadata, and nodes of every release pass it on.
package struct Declarations: Equatable, Sendable {
    package enum Lifetime: Equatable, Sendable {
        case nodeLease
        case lease(TimeSpan)
        /// The instance needs no renewals.
        case permanent
    }

    package static let leaseKey = "discovery.lease"
    /// Further checks have a dot and any name behind this key.
    package static let checkKey = "discovery.check"
    package static let removeAfterKey = "discovery.remove_after"
    /// Names the importer that a pod belongs to. The value is `kubernetes/CLUSTER`,
    /// `kubernetes/CLUSTER/NAMESPACE`, or `mirror/NAME` for a mirror's copy. An importer changes
    /// only the instances with its own value.
    package static let importerKey = "discovery.source"
    /// The metadata key that names the machine of a container, for evacuations.
    package static let machineKey = "discovery.machine"
    /// Tells one program under `discovery run` from the next with the same name.
    package static let runKey = "discovery.run"
    package static let permanent = "permanent"
    package static let checksMax = 8

    /// The key under which the commands and the library declare their check at this position.
    package static func checkKey(at index: Int) -> String {
        index == 0 ? checkKey : "\(checkKey).\(index + 1)"
    }

    private static let positions = Dictionary(
        uniqueKeysWithValues: (0..<checksMax).map { (checkKey(at: $0), $0) })

    package private(set) var lifetime = Lifetime.nodeLease
    /// Four bits for each position of `checkKey(at:)`: the index of its check plus 1, or 0.
    private var indices: UInt32 = 0
    package private(set) var checks: [Check] = []
    /// `checks`, or the implicit one of a permanent instance that has none.
    package private(set) var checksToRun: [Check] = []
    /// How long a permanent instance may fail before it is deregistered, or time out before it is
    /// unlisted.
    package private(set) var removeAfter: TimeSpan?
    /// What is wrong with the first malformed entry. Such entries are left out: a client is
    /// refused, but a bilibili node takes anything.
    package private(set) var problem: String?

    package init() {}

    package init(_ content: InstanceContent) {
        let parts = content.hasReservedKey ? content.unpacked : nil
        self.init(metadata: parts?.metadata ?? [], addresses: parts?.addrs ?? [])
    }

    package init(metadata: [InstanceContent.Entry], addresses: [[UInt8]]) {
        // Other providers register when they are ready.
        let startsCritical = metadata.contains {
            $0.key.elementsEqual(Self.leaseKey.utf8)
                ? $0.value.elementsEqual(Self.permanent.utf8)
                : $0.key.elementsEqual(Self.runKey.utf8)
        }
        for entry in metadata {
            do throws(Malformed) {
                try read(entry, addresses, startsCritical: startsCritical)
            } catch {
                problem = problem ?? "metadata \(Malformed.quote(entry.key)): \(error.message)"
            }
        }
        checksToRun = checks
        if lifetime == .permanent, checks.isEmpty {
            let isPod = metadata.contains {
                $0.key.elementsEqual(Self.importerKey.utf8) && !$0.value.isEmpty
            }
            checksToRun =
                Check.implicit(for: addresses, isPod ? .pod : .permanent).map { [$0] } ?? []
        }
        if removeAfter != nil, lifetime != .permanent || checks.isEmpty {
            removeAfter = nil
            problem =
                problem ?? "metadata \"\(Self.removeAfterKey)\" is only for a permanent instance "
                + "with a check"
        }
    }

    private mutating func read(
        _ entry: InstanceContent.Entry, _ addresses: [[UInt8]], startsCritical: Bool
    ) throws(Malformed) {
        // An update cannot remove a key, only empty it.
        if entry.value.isEmpty { return }
        switch String(decoding: entry.key, as: UTF8.self) {
        case Self.leaseKey where entry.value.elementsEqual(Self.permanent.utf8):
            lifetime = .permanent
        case Self.leaseKey:
            let name = "a lease that is not \"\(Self.permanent)\""
            lifetime = .lease(try Malformed.duration(entry.value, name, in: 5_000...3_600_000))
        case Self.removeAfterKey:
            removeAfter = try Malformed.duration(entry.value, "it", in: 5_000...2_592_000_000)
        case let key where key == Self.checkKey || key.hasPrefix(Self.checkKey + "."):
            if checks.count == Self.checksMax {
                throw Malformed("an instance may have at most \(Self.checksMax) checks")
            }
            checks.append(
                try Check(entry.value, addresses: addresses, startsCritical: startsCritical))
            if let position = Self.positions[key] {
                indices |= UInt32(checks.count) << (4 * position)
            }
        default: break
        }
    }

    /// The index in `checks` of the check under `checkKey(at: position)`; nil if there is none. The
    /// two differ once an update has emptied or added a key.
    package func index(ofCheckAt position: Int) -> Int? {
        let number = Int(indices >> (4 * position) & 0xF)
        return number == 0 ? nil : number - 1
    }

    /// The longest time between two renewals that leaves room for two lost ones; nil
    /// if nothing here asks for renewals.
    package var renewalInterval: TimeSpan? {
        let ttls = checks.filter { $0.kind == .ttl }.map(\.interval)
        guard case .lease(let length) = lifetime else { return ttls.min().map { $0 / 3 } }
        return ttls.reduce(length, min) / 3
    }

    /// The length of a permanent instance's lease.
    private static let endless = 36_500 * TimeSpan.day

    /// Two renewals of three were missed then.
    package static func overdueAfter(length: TimeSpan) -> TimeSpan { length / 3 * 2 }

    /// Nil for the node's lease.
    package var leaseLength: TimeSpan? {
        switch lifetime {
        case .nodeLease: nil
        case .lease(let length): length
        case .permanent: Self.endless
        }
    }

    /// After how long without a renewal the instance is overdue. `usual`: with the node's lease.
    package func overdueAfter(usual: TimeSpan) -> TimeSpan {
        leaseLength.map(Self.overdueAfter) ?? usual
    }
}

extension InstanceContent {
    /// Whether a metadata key begins with `discovery.`. Allocates nothing.
    package var hasReservedKey: Bool {
        let span = packed.span
        var reader = self.reader
        for _ in 0..<2 { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) {
            let key = span.extracting(reader.field(of: span).range)
            if key.count > Self.reservedPrefix.count, key[0] == UInt8(ascii: "d"),
                Self.reservedPrefix.holdsSame(as: key.extracting(..<Self.reservedPrefix.count))
            {
                return true
            }
            _ = reader.field(of: span)
        }
        return false
    }

    private static let reservedPrefix = Array("discovery.".utf8)
}
