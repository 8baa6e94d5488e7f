internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// All that a node holds at one moment, for the dashboard.
///
/// The node is asked for some thousand instances at a time, so renewals are answered in between.
struct RegistryPicture: Sendable {
    /// How an instance is doing. What needs a person comes first.
    enum State: String, CaseIterable, Comparable {
        case overdue, drained, waiting, up

        static func < (one: State, other: State) -> Bool {
            allCases.firstIndex(of: one) ?? 0 < allCases.firstIndex(of: other) ?? 0
        }
    }

    struct Row: Sendable {
        let instance: Instance
        let silence: Int64
        let state: State

        func text(_ field: KeyPath<InstanceKey, ByteRange>) -> String {
            String(decoding: instance.key.packed[instance.key[keyPath: field].range], as: UTF8.self)
        }

        var hostname: String { text(\.hostname) }
        var zone: String { text(\.zone) }
        var appid: String { text(\.appid) }
        var isNode: Bool { appid == "infra.discovery" }
    }

    let rows: [Row]
    /// The number of events before the node was asked: what came later may be missing.
    let eventCount: Int
    let report: NodeReport
    let now: Moment

    init(_ queue: NodeQueue, overdueAfter: Int64) {
        eventCount = queue.look { $0.eventCount }
        let now = Clocks.now
        var rows: [Row] = []
        var next: Int? = 0
        while let slot = next {
            let piece = queue.look { $0.held(from: slot, at: now.monotonic) }
            for held in piece.held {
                let state: State =
                    if held.silence >= overdueAfter {
                        .overdue
                    } else if held.instance.isDrained {
                        .drained
                    } else {
                        held.instance.status == .up ? .up : .waiting
                    }
                rows.append(Row(instance: held.instance, silence: held.silence, state: state))
            }
            next = piece.next
        }
        self.rows = rows
        self.now = now
        report = queue.report(at: now)
    }
}

/// How many instances are in each state.
struct StateCounts {
    private var counts: [RegistryPicture.State: Int] = [:]

    subscript(state: RegistryPicture.State) -> Int { counts[state] ?? 0 }

    mutating func add(_ state: RegistryPicture.State) { counts[state, default: 0] += 1 }

    var json: JSONTree {
        .object(
            RegistryPicture.State.allCases.map {
                JSONTree.Member(name: $0.rawValue, value: .integer(Int64(self[$0])))
            })
    }
}

/// What somebody types to find instances: words that all have to match. `a|b` is either of them.
struct SearchText {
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

extension RegistryPicture.Row {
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
    static func milliseconds(_ nanoseconds: Int64) -> JSONTree {
        .integer(nanoseconds / Duration.millisecond)
    }
}
