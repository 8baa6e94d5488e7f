internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import Synchronization

/// Counts the responses of one loop by route and code, and how long they took. The loop writes once
/// per turn, and `/metrics` reads. The time includes the wait for peers and the rate limit's delay.
/// On an xDS stream, each response or refusal counts as one request.
final class RequestCounts: Sendable {
    struct Sample {
        let row: Int
        let code: ResponseCode
        /// When the request arrived, monotonic; nil: it is not timed.
        let start: UInt64?
    }

    /// All routes of one name.
    struct Row: Sendable {
        let name: String
        /// A route has a handful of codes, so a walk beats a dictionary.
        private(set) var responses: [(code: ResponseCode, count: UInt64)] = []
        fileprivate(set) var times = LatencyHistogram()

        fileprivate mutating func add(_ count: UInt64, to code: ResponseCode) {
            guard let index = responses.firstIndex(where: { $0.code == code }) else {
                return responses.append((code, count))
            }
            responses[index].count += count
        }
    }

    private let rows = Mutex<[Row]>([])

    /// The row for routes of this name. It stays the same when the routes are made anew.
    func row(_ name: String) -> Int {
        rows.withLock { rows in
            if let known = rows.firstIndex(where: { $0.name == name }) { return known }
            rows.append(Row(name: name))
            return rows.count - 1
        }
    }

    func record(_ samples: [Sample], endingAt end: UInt64) {
        rows.withLock { rows in
            for sample in samples {
                rows[sample.row].add(1, to: sample.code)
                guard let start = sample.start else { continue }
                rows[sample.row].times.record(nanoseconds: Int64(clamping: end &- start))
            }
        }
    }

    /// The rows of all loops together, sorted by name.
    static func sum(of all: [RequestCounts]) -> [Row] {
        var sums: [String: Row] = [:]
        for row in all.flatMap({ counts in counts.rows.withLock { $0 } }) {
            var sum = sums[row.name] ?? Row(name: row.name)
            for (code, count) in row.responses { sum.add(count, to: code) }
            sum.times.merge(row.times)
            sums[row.name] = sum
        }
        return sums.values.sorted { $0.name < $1.name }
    }
}
