internal import DiscoveryCore
internal import DiscoveryWire

/// An instance as the dashboard shows it.
struct InstanceRow {
    /// How an instance is doing. What needs a person comes first.
    enum State: String, CaseIterable, Comparable {
        case critical, overdue, warning, drained, waiting, up

        static func < (one: State, other: State) -> Bool {
            allCases.firstIndex(of: one) ?? 0 < allCases.firstIndex(of: other) ?? 0
        }
    }

    let instance: Instance
    let silence: TimeSpan
    let declared: Declarations
    let overdueAfter: TimeSpan
    let state: State

    init(_ instance: Instance, silence: TimeSpan, overdueAfter: TimeSpan) {
        self.instance = instance
        self.silence = silence
        declared = instance.declared
        self.overdueAfter = declared.overdueAfter(usual: overdueAfter)
        let availability = instance.availability
        var states = availability.causes.map { cause -> State in
            switch cause {
            case .client, .maintenance, .override, .machine: .waiting
            case .crash, .check: .critical
            case .drain, .evacuation: .drained
            }
        }
        if availability.warning != nil { states.append(.warning) }
        if silence >= self.overdueAfter { states.append(.overdue) }
        state = states.min() ?? .up
    }

    func text(_ field: KeyPath<InstanceKey, ByteRange>) -> String {
        String(decoding: instance.key.packed[instance.key[keyPath: field].range], as: UTF8.self)
    }

    var hostname: String { text(\.hostname) }
    var zone: String { text(\.zone) }
    var appid: String { text(\.appid) }
    var isNode: Bool { appid == "infra.discovery" }
}

/// How many instances are in each state.
struct StateCounts {
    private var counts: [InstanceRow.State: Int] = [:]

    subscript(state: InstanceRow.State) -> Int { counts[state] ?? 0 }

    mutating func add(_ state: InstanceRow.State) { counts[state, default: 0] += 1 }

    var json: JSONTree {
        .object(
            InstanceRow.State.allCases.map {
                JSONTree.Member(name: $0.rawValue, value: .integer(Int64(self[$0])))
            })
    }
}

/// How many instances of an app have each liveness.
struct LivenessCounts {
    private var counts: [Liveness: Int] = [:]
    private(set) var isFailingOpen = false

    mutating func add(_ instance: Instance) {
        counts[instance.liveness, default: 0] += 1
        if instance.isFailingOpen { isFailingOpen = true }
    }

    /// Pairs of a name and a number above 0.
    var json: JSONTree {
        var pairs: [JSONTree] = []
        for liveness in Liveness.allCases {
            guard let count = counts[liveness] else { continue }
            pairs.append(.list([.text(liveness.name), .count(count)]))
        }
        return .list(pairs)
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
        let texts = [content.version] + content.addrs
        return
            ([appid, hostname, zone] + texts.map { String(decoding: $0, as: UTF8.self) }
            + metadata).joined(separator: " ")
    }
}

extension JSONTree {
    /// An object with these members, in the order of their names.
    static func record(_ members: [String: JSONTree]) -> JSONTree {
        .object(members.sorted { $0.key < $1.key }.map { Member(name: $0.key, value: $0.value) })
    }

    static func count(_ value: Int) -> JSONTree { .integer(Int64(value)) }

    /// A time for a browser, whose numbers have no room for nanoseconds.
    static func milliseconds(_ duration: TimeSpan) -> JSONTree {
        .integer(duration / TimeSpan.millisecond)
    }
}
