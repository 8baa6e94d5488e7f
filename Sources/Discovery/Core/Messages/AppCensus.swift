/// The states and the consumers of all apps at one moment.
package struct AppCensus: Sendable {
    /// In no particular order.
    package var apps: [AppFigures]
    let consumers: PagedArray<ConsumerEntry?>
    let now: Instant

    /// How many consumers of each app still read at this node. Goes through all consumers, so it is
    /// not for the node's queue.
    package func activeConsumers() -> [AppKey: Int] {
        var counts: [AppKey: Int] = [:]
        for case let entry? in consumers where now - entry.lastRead < ConsumerEntry.activeTime {
            counts[entry.consumer.app, default: 0] += 1
        }
        return counts
    }
}

/// A consumer as a node keeps it.
struct ConsumerEntry: Sendable {
    /// Reads that anybody can invent have quotas of their own.
    enum Pool: UInt64 { case knownApp, unknownApp, unverified }

    /// A consumer that has not read for so long has stopped. Consul's longest wait is 10 minutes.
    static let activeTime = 15 * TimeSpan.minute

    let consumer: Consumer
    var lastRead: Instant
    var weightUse: WeightUse
    var needsShape = false
    /// See `ReadReport.zone`.
    var zone = ""
    let pool: Pool
    /// See `ReadReport.source`.
    let source: UInt64

    /// Long names count several times, so that the quotas bound the memory.
    var cost: Int { 1 + (consumer.app.packed.count + consumer.host.utf8.count) / 128 }
}
