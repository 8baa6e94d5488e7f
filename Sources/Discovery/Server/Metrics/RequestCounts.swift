internal import DiscoveryWire
internal import Synchronization

/// Counts the answers of one loop by route and code, and how long they took. The loop writes once
/// per turn, and `/metrics` reads.
final class RequestCounts: Sendable {
    private let table = Mutex(RequestTable())

    /// `fill` counts a whole turn, so that the lock is taken once per turn and not per request.
    func record(_ fill: (inout RequestTable) -> Void) { table.withLock { fill(&$0) } }

    func read() -> RequestTable { table.withLock { $0 } }
}

struct RequestTable: Sendable {
    /// One row for each route, and one for requests without a route.
    static let rows = Route.allCases.count + 1

    private(set) var replies: [UInt64]
    private(set) var times: [LatencyHistogram]

    init() {
        replies = Array(repeating: 0, count: RequestTable.rows * ReplyCode.allCases.count)
        times = Array(repeating: LatencyHistogram(), count: RequestTable.rows)
    }

    mutating func count(_ route: Route?, _ code: ReplyCode) {
        replies[RequestTable.row(route) * ReplyCode.allCases.count + Int(code.rawValue)] += 1
    }

    mutating func time(_ route: Route?, nanoseconds: Int64) {
        times[RequestTable.row(route)].record(nanoseconds: nanoseconds)
    }

    func count(row: Int, _ code: ReplyCode) -> UInt64 {
        replies[row * ReplyCode.allCases.count + Int(code.rawValue)]
    }

    mutating func merge(_ other: RequestTable) {
        for index in replies.indices { replies[index] += other.replies[index] }
        for index in times.indices { times[index].merge(other.times[index]) }
    }

    private static func row(_ route: Route?) -> Int {
        route.map { Int($0.rawValue) } ?? rows - 1
    }

    static func name(row: Int) -> String {
        row < Route.allCases.count ? Route.allCases[row].name : "other"
    }
}
