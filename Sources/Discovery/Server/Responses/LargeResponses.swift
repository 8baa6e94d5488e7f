internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire
internal import Dispatch

/// Encodes large responses away from the loops, where renewals would wait for them.
///
/// Clients that wait for the same bytes share one job. The jobs of different sources take turns, so
/// one that asks for much waits, and nobody else does.
final class LargeResponses: Sendable {
    /// Takes a response to the loop of its request, from any thread. Nil: the memory ran out.
    typealias Sink = @Sendable (EncodedResponse?, Ticket) -> Void

    /// For lists over `quickBytesMax`. One app takes some hundred milliseconds at most.
    private let largeApps: EncodingQueue
    /// For smaller lists, and for the instance in the response to a heartbeat.
    private let smallApps: EncodingQueue
    /// For the replication protocol, whose responses are compressed here.
    private let peers: EncodingQueue
    /// For `status` and the other reads of operators, who need them most while a node is busy.
    private let reports: EncodingQueue
    /// For snapshots. A million instances take seconds.
    private let everything: EncodingQueue
    /// For the dashboard, so that neither it nor the readers of everything wait for the other.
    private let inspections: EncodingQueue
    /// A catalog may take seconds, which neither consumers of single apps must wait for, nor the
    /// readers of a catalog that has changed little.
    private let catalogs: EncodingQueue
    /// Instances of so many bytes take some ten milliseconds.
    static let quickBytesMax = 256 * 1024
    /// For jobs that keep much in memory, in bytes. A waiting job is in no other budget.
    private let heavyJobs: WaitingRoom
    /// The same for reports, so that lists cannot crowd them out.
    private let reportJobs: WaitingRoom
    /// For renewals of large instances, in bytes.
    private let renewalJobs: WaitingRoom
    /// For jobs that keep little. One change may give each of thousands of polls its own.
    private let lightJobs = WaitingRoom(for: "answers", size: lightJobsMax)
    static let lightJobsMax = 65_536
    /// For jobs that go through the whole registry: one for each encoder.
    private let registryJobs = WaitingRoom(for: "lists of all instances")
    /// For catalogs: one for each encoder. The many watchers of single machines may share a proxy.
    private let catalogJobs = WaitingRoom(for: "catalogs", size: catalogJobsMax)
    static let catalogJobsMax = 4_096
    /// Each inspection also keeps drains and events.
    private let inspectionJobs = WaitingRoom(for: "inspections", size: 64)

    /// `target`: the queue that does the encoding; nil: one of the system.
    init(memory: MemoryBudget, target: DispatchQueue? = nil, sink: @escaping Sink) {
        heavyJobs = WaitingRoom(for: "large answers", size: memory.bytesMax / 8)
        reportJobs = WaitingRoom(for: "large answers", size: memory.bytesMax / 8)
        renewalJobs = WaitingRoom(for: "large answers", size: memory.bytesMax / 8)
        // Beside a busy thread, `background` gets a tenth of the core and `utility` four tenths.
        // Consumers route by lists and catalogs: while those wait, removed instances get calls.
        largeApps = EncodingQueue("discovery.large-apps", .utility, target, memory, sink)
        smallApps = EncodingQueue("discovery.small-apps", .utility, target, memory, sink)
        peers = EncodingQueue("discovery.peers", .utility, target, memory, sink)
        reports = EncodingQueue("discovery.reports", .utility, target, memory, sink)
        catalogs = EncodingQueue(
            "discovery.catalogs", .utility, target, memory, sink, quickBytesMax: Self.quickBytesMax)
        everything = EncodingQueue("discovery.everything", .background, target, memory, sink)
        inspections = EncodingQueue("discovery.inspections", .background, target, memory, sink)
    }

    /// Throws if there is no room for the job. Callable from any thread.
    func add(
        _ outcome: Outcome, with encoder: AnyEncoder, gzip: Bool = false, for ticket: Ticket,
        from source: SourceAddress, percentMax: Int
    ) throws(Rejection) {
        let line = line(for: outcome)
        try line.add(outcome, encoder, gzip: gzip, ticket, from: source) { () throws(Rejection) in
            let (room, weight) = self.room(for: outcome)
            return try room.enter(from: source, percentMax: percentMax, weight: weight)
        }
    }

    /// For `WaitingLists`. A loop has one such job at most, so the job takes no client's room.
    func refresh(_ outcome: Outcome, of subject: ResponseSubject, for ticket: Ticket) {
        let line = line(for: outcome)
        line.add(outcome, subject.encoder, gzip: subject.gzip, ticket, from: .unspecified) { nil }
    }

    private func line(for outcome: Outcome) -> EncodingQueue {
        switch outcome {
        case .apps: outcome.byteCount > Self.quickBytesMax ? largeApps : smallApps
        case .renewed, .senderIsOlder, .senderIsNewer, .nodes: smallApps
        case .done, .notFound, .unchanged, .refused: smallApps
        case .exchanged: peers
        case .status, .drains, .drained, .rules, .steered, .events, .feed, .examined: reports
        case .everything: everything
        case .inspection, .consumers: inspections
        case .catalog: catalogs
        }
    }

    private func room(for outcome: Outcome) -> (WaitingRoom, Int) {
        let byteCount = outcome.byteCount
        return switch outcome {
        case .renewed, .senderIsOlder, .senderIsNewer: (renewalJobs, byteCount)
        case .everything: (registryJobs, 1)
        case .catalog where byteCount > ResponseBody.smallBytesMax: (catalogJobs, 1)
        case .inspection, .consumers: (inspectionJobs, 1)
        case _ where byteCount <= ResponseBody.smallBytesMax: (lightJobs, 1)
        case .apps: (heavyJobs, byteCount)
        default: (reportJobs, byteCount)
        }
    }
}
