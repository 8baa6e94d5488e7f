internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// An instance as the dashboard shows it.
struct InstanceRow {
    /// What a page can count and filter by. An instance has one state, and may have other marks.
    enum Mark: Hashable {
        case state(InstanceState)
        case overdue, warning
        /// Failing or unreachable.
        case critical

        static let all = InstanceState.allCases.map(Mark.state) + [.overdue, .warning, .critical]

        init?(_ name: String) {
            guard let mark = Self.all.first(where: { $0.name == name }) else { return nil }
            self = mark
        }

        var name: String {
            switch self {
            case .state(let state): state.name
            case .overdue: "overdue"
            case .warning: "warning"
            case .critical: "critical"
            }
        }
    }

    let instance: Instance
    let age: TimeSpan
    let declared: Declarations
    let overdueAfter: TimeSpan
    let state: InstanceState
    private let isOverdue: Bool

    init(_ instance: Instance, age: TimeSpan, overdueAfter: TimeSpan) {
        (self.instance, self.age) = (instance, age)
        (declared, state) = (instance.declared, instance.state)
        self.overdueAfter = declared.overdueAfter(usual: overdueAfter)
        isOverdue = instance.isOverdue(at: age, usual: overdueAfter)
    }

    /// Failing and unreachable instances come first, so that a cut list has them.
    var rank: (Int, NaturalOrder) {
        let key = instance.key
        return (has(.critical) ? 0 : 1, NaturalOrder(key.packed[key.hostname.range]))
    }

    var marks: [Mark] { Mark.all.filter(has) }

    func has(_ mark: Mark) -> Bool {
        switch mark {
        case .state(let wanted): state == wanted
        case .overdue: isOverdue
        case .warning: instance.hasWarning
        case .critical: state <= .unreachable
        }
    }

    /// The reserved metadata that a user sets. Checks, tags and the source are shown apart.
    private static let declaredKeys = [
        Declarations.leaseKey, Declarations.removeAfterKey, Declarations.machineKey,
        PortRole.mainKey,
    ]

    func tree(_ drain: DrainEntry?, _ shares: RequestShares) -> JSONTree {
        func text(_ bytes: [UInt8]) -> JSONTree { .text(String(decoding: bytes, as: UTF8.self)) }
        let (content, drain) = (instance.content, drain.map(API.Drain.init))
        var presence = API.Presence(instance)
        presence.hasShare = shares.isCalled(instance.key)
        let idle = presence.idleCause(isCalledFromNodeZones: shares.isNearNodes(instance.key))
        let remarks = [idle, presence.warning.map { "warning: \($0.reason)" }].compactMap(\.self)
        let causes = presence.causes(drain: drain?.reason)
        let declarations = Self.declaredKeys.compactMap { key in
            content.text(for: key).map { (key: key, value: $0) }
        }
        return .record([
            "host": .text(hostname), "zone": .text(zone), "state": .text(state.name),
            "marks": .texts(marks.map(\.name)), "shares": shares.of(instance.key),
            "reasons": .texts(causes.isEmpty ? remarks : causes),
            "version": text(content.unpacked.version),
            "addrs": .list(content.addresses.map { text($0) }),
            "metadata": .list((content.userMetadata + declarations).map { .texts([$0, $1]) }),
            "tags": .texts(content.decoded([String].self, for: InstanceFacts.tagsKey) ?? []),
            "source": content.text(for: ImporterConventions.sourceKey).tree,
            "checks": presence.checks.tree,
            "silence": .milliseconds(age),
            "registered": .integer(instance.registered.milliseconds),
            "isPermanent": .boolean(declared.lifetime == .permanent),
            "overdueAfter": .milliseconds(overdueAfter), "drain": drain.tree,
            "health": instance.conditions.health.map { health in
                .record([
                    "state": .text(health.state.name), "reason": text(health.reason.text),
                    "node": text(health.observer),
                    "since": .integer(health.since.time.milliseconds),
                ])
            } ?? .null,
        ])
    }

    func text(_ field: KeyPath<InstanceKey, ByteRange>) -> String {
        String(decoding: instance.key.packed[instance.key[keyPath: field].range], as: UTF8.self)
    }

    var hostname: String { text(\.hostname) }
    var zone: String { text(\.zone) }
}

extension EnvView {
    func count(_ mark: InstanceRow.Mark, in app: InspectedApp, overdueAfter: TimeSpan) -> Int {
        switch mark {
        case .state(let state): app.count(of: state)
        case .overdue: overdueCount(of: app, after: overdueAfter)
        case .warning: app.warningCount
        case .critical: app.count(of: .failing) + app.count(of: .unreachable)
        }
    }
}

extension JSONTree {
    /// How many instances have each mark.
    static func marks(_ count: (InstanceRow.Mark) -> Int) -> JSONTree {
        .object(InstanceRow.Mark.all.map { Member(name: $0.name, value: .count(count($0))) })
    }

    /// Pairs of a name and a number, the largest first.
    static func tally(_ counts: [(name: [UInt8], count: Int)]) -> JSONTree {
        let sorted = counts.map { (name: String(decoding: $0, as: UTF8.self), count: $1) }
            .sorted { ($1.count, $0.name) < ($0.count, $1.name) }
        return .list(sorted.prefix(12).map { .list([.text($0.name), .count($0.count)]) })
    }

    /// A time for a browser, whose numbers have no room for nanoseconds.
    static func milliseconds(_ duration: TimeSpan) -> JSONTree {
        .integer(duration / TimeSpan.millisecond)
    }
}
