internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Synchronization

/// Limits how much work of one kind may wait in the process, and shares the room among addresses.
///
/// Anybody may use the first half of the room. The second half is for addresses that stay within
/// `limits.address_percent` of the room. An address with little waiting work gets in until the
/// room holds twice its size, and one with none always does.
final class WaitingRoom: Sendable {
    /// A place is free again when this object is freed. The work keeps its place, and the request
    /// does not, so a client gains nothing by hanging up.
    final class Place: Sendable {
        private let leave: @Sendable () -> Void

        fileprivate init(leave: @escaping @Sendable () -> Void) { self.leave = leave }

        deinit { leave() }
    }

    private struct Use {
        var total = 0
        var bySource: [SourceAddress: Int] = [:]

        mutating func add(_ weight: Int, for source: SourceAddress) {
            total += weight
            let own = bySource[source, default: 0] + weight
            bySource[source] = own > 0 ? own : nil
        }
    }

    private let size: Int
    private let rejection: Rejection
    private let use = Mutex(Use())

    /// The default size is some seconds of work that takes milliseconds. With more, the clients
    /// would have given up before they are answered.
    static let defaultSize = 512

    init(for work: String, size: Int = defaultSize) {
        self.size = size
        rejection = Rejection(
            "too many \(work) wait on this node: ask another node", refusal: .overloaded)
    }

    /// `weight` is in the unit of the room's size. Callable from any thread.
    func enter(
        from source: SourceAddress, percentMax: Int, weight: Int = 1
    ) throws(Rejection) -> Place {
        // One huge piece of work must not take the second half too.
        let weight = min(weight, size / 2)
        let isAdmitted = use.withLock { use in
            let own = use.bySource[source, default: 0]
            let isWithinShare = (own + weight) * 100 <= size * percentMax
            let totalMax = isWithinShare ? size : size / 2
            let isModest = own + weight <= size / 32
            let mayOverfill = own == 0 || (isModest && use.total < 2 * size)
            if !mayOverfill, use.total + weight > totalMax { return false }
            use.add(weight, for: source)
            return true
        }
        if !isAdmitted { throw rejection }
        return Place { [self] in use.withLock { $0.add(-weight, for: source) } }
    }
}

/// The rooms for the operations that wait in a `WorkQueue` of the node.
struct WaitingRooms: Sendable {
    private let sets = WaitingRoom(for: "set requests")
    private let comparisons = WaitingRoom(for: "comparisons")
    private let questions = WaitingRoom(for: "questions")
    /// Each keeps the node's drains and events, and takes a pass over all instances.
    private let inspections = WaitingRoom(for: "inspections", size: 64)
    /// Apart from the inspections, so that the open dashboards of a company do not crowd it out.
    private let statuses = WaitingRoom(for: "status requests", size: 64)
    private let rules = WaitingRoom(for: "traffic rules")
    private let eventReaders = WaitingRoom(for: "readers of events")

    subscript(room: Policy.Room) -> WaitingRoom {
        switch room {
        case .sets: sets
        case .comparisons: comparisons
        case .questions: questions
        case .inspections: inspections
        case .statuses: statuses
        case .rules: rules
        case .eventReaders: eventReaders
        }
    }
}
