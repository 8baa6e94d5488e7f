internal import DiscoveryCore
internal import DiscoveryWire

/// An instance as the dashboard shows it.
struct InstanceRow {
    /// What a page can count and filter by. An instance has one state, and may have other marks.
    enum Mark: Hashable {
        case state(InstanceState)
        case overdue, warning
        /// Failing or unreachable. Links to pages of release 1.2 have this.
        case critical

        static let all = InstanceState.allCases.map(Mark.state) + [.overdue, .warning, .critical]

        init?(_ name: String) {
            let name = name == "up" ? InstanceState.serving.name : name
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
    let silence: TimeSpan
    let declared: Declarations
    let overdueAfter: TimeSpan
    let state: InstanceState
    private let isOverdue: Bool

    init(_ instance: Instance, silence: TimeSpan, overdueAfter: TimeSpan) {
        (self.instance, self.silence) = (instance, silence)
        (declared, state) = (instance.declared, instance.state)
        self.overdueAfter = declared.overdueAfter(usual: overdueAfter)
        isOverdue = instance.isOverdue(at: silence, usual: overdueAfter)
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

    /// Why the instance is not serving, or why it has a warning.
    func reasons(health: Health?, drain: DrainEntry?) -> [String] {
        func text(_ bytes: [UInt8]?) -> String { String(decoding: bytes ?? [], as: UTF8.self) }
        let causes = instance.availability.causes.compactMap { cause -> String? in
            switch cause {
            case .client: "its status is set to waiting"
            case .maintenance: "maintenance: \(text(instance.orders.maintenance))"
            case .override: "an operator has overridden its status"
            case .crash, .check: nil
            case .drain: "drain: \(text(drain?.drain.reason))"
            case .machine: "its machine is in maintenance or fails a check"
            case .superseded: "its provider has its own registration, or a newer copy"
            case .evacuation, .split: instance.exclusion.flatMap(OperatorRule.Subject.init)?.name
            }
        }
        return (health.map { [text($0.reason.text)] } ?? []) + causes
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
