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

    init(_ instance: Instance, silence: TimeSpan, overdueAfter: TimeSpan) {
        (self.instance, self.silence) = (instance, silence)
        (declared, state) = (instance.declared, instance.state)
        self.overdueAfter = declared.overdueAfter(usual: overdueAfter)
    }

    var marks: [Mark] {
        var marks = [Mark.state(state)]
        if state <= .unreachable { return marks + [.critical] }
        if silence >= overdueAfter { marks.append(.overdue) }
        if instance.health == .warning { marks.append(.warning) }
        return marks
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
    var appid: String { text(\.appid) }
    var isNode: Bool { appid == "infra.discovery" }
}

/// How many instances have each mark.
struct MarkCounts {
    private var counts: [InstanceRow.Mark: Int] = [:]
    private(set) var isFailingOpen = false

    subscript(mark: InstanceRow.Mark) -> Int { counts[mark] ?? 0 }

    mutating func add(_ row: InstanceRow) {
        for mark in row.marks { counts[mark, default: 0] += 1 }
        if row.instance.isFailingOpen { isFailingOpen = true }
    }

    var json: JSONTree {
        .object(
            InstanceRow.Mark.all.map { JSONTree.Member(name: $0.name, value: .count(self[$0])) })
    }
}

/// What somebody types to find instances: words that all have to match. `a|b` is either of them.
struct SearchText: Hashable {
    private let words: [[String]]

    init(_ text: some StringProtocol) {
        words = text.lowercased().split(separator: " ").map { word in
            word.split(separator: "|").map(String.init)
        }
    }

    var isEmpty: Bool { words.isEmpty }

    func matches(_ text: String) -> Bool {
        let text = text.lowercased()
        return words.allSatisfy { $0.contains { text.firstRange(of: $0) != nil } }
    }
}

extension InstanceRow {
    /// Everything that a search looks at.
    var searched: String {
        let content = instance.content.unpacked
        let metadata = content.metadata.map { entry in
            String(decoding: entry.key + [UInt8(ascii: "=")] + entry.value, as: UTF8.self)
        }
        let version = content.version.isEmpty ? [] : "version=".utf8 + content.version
        let texts = [version] + content.addrs
        return
            ([appid, hostname, zone] + texts.map { String(decoding: $0, as: UTF8.self) }
            + metadata).joined(separator: " ")
    }
}

extension JSONTree {
    /// A time for a browser, whose numbers have no room for nanoseconds.
    static func milliseconds(_ duration: TimeSpan) -> JSONTree {
        .integer(duration / TimeSpan.millisecond)
    }
}
