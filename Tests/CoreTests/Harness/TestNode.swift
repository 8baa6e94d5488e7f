import DiscoveryCore
import TestSupport

/// A node with its own clock, driven one input at a time. Checks its invariants as it goes.
final class TestNode {
    var node: Node { didSet { knownDeadline = nil } }
    /// A cluster asks each node for its deadline at every turn, which is slow without optimisation.
    private var knownDeadline: Instant??
    var now: Moment
    private var steps = 0
    private(set) var notes: [Note] = []
    /// Answers that nobody has taken yet.
    private(set) var answers: [RequestID: Outcome] = [:]
    private var nextID: UInt64 = 1

    static let start = Moment(
        wall: 1_700_000_000_000_000_000, monotonic: Instant(after: 5 * TimeSpan.hour))

    /// Calls that nobody has carried out yet.
    private var calls: [PeerCall] = []
    /// Probes that nobody has carried out yet.
    var probes: [Probe] = []
    var checks: [CheckRun] = []
    private var hasJoined = false
    /// Whether the port is open to the seeds' questions.
    private(set) var isWaiting = false
    private(set) var verdicts: [StoreVerdict] = []
    /// The store, until the node has judged it.
    var unjudged: Transaction?
    var afterStep: ((Node) -> Void)?
    /// What the node has handed to its store.
    private(set) var saves: [Transaction] = []

    init(
        id: UInt64 = 1, at now: Moment = TestNode.start,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) {
        var settings = NodeSettings()
        change(&settings)
        self.now = now
        node = Node(settings: settings, id: NodeID(id), seed: 41 + id, now: now)
    }

    var nextDeadline: Instant? {
        if let knownDeadline { return knownDeadline }
        let deadline = node.nextDeadline
        knownDeadline = .some(deadline)
        return deadline
    }

    var targets: [String] { node.targets }
    var isSelfPreserving: Bool { node.isSelfPreserving }
    var isJoining: Bool { node.isJoining }
    var isProtectedAtStart: Bool { node.isProtectedAtStart }

    /// Sends one input built by `make` and returns its request.
    @discardableResult
    func send(_ make: (RequestID, inout Batch) -> Input) -> RequestID {
        let id = RequestID(nextID)
        nextID += 1
        var batch = Batch()
        batch.inputs.append(make(id, &batch))
        step(batch)
        return id
    }

    func step(_ batch: Batch) {
        var effects: [Effect] = []
        node.step(batch, at: now, effects: &effects)
        afterStep?(node)
        for effect in effects {
            switch effect {
            case .answer(let id, let answer):
                precondition(answers[id] == nil, "request \(id.rawValue) was answered twice")
                answers[id] = answer
            case .note(let note): notes.append(note)
            case .call(let call): calls.append(call)
            case .probe(let probe): probes.append(probe)
            case .check(let run): checks.append(run)
            case .joined: (hasJoined, isWaiting) = (true, false)
            case .waiting: isWaiting = true
            case .judged(let verdict): verdicts.append(verdict)
            case .save(let transaction): saves.append(transaction)
            }
        }
        // The check reads the whole registry, so a quick run samples the steps of a long test.
        steps += 1
        if Rounds.areAll || steps <= 50 || steps.isMultiple(of: 100) { node.checkInvariants() }
    }

    func takeCalls() -> [PeerCall] {
        defer { calls = [] }
        return calls
    }

    func takeJoined() -> Bool {
        defer { hasJoined = false }
        return hasJoined
    }

    func announce(_ address: String) {
        var batch = Batch()
        batch.inputs.append(.announced(address: address))
        step(batch)
    }

    func tick() {
        var batch = Batch()
        batch.inputs.append(.ticked)
        step(batch)
    }

    /// Lets time pass, calling the node at each of its deadlines on the way.
    func wait(_ duration: TimeSpan) {
        let end = now.monotonic + duration
        while let due = node.nextDeadline, due <= end {
            let to = max(due, now.monotonic)
            now.wall += to - now.monotonic
            now.monotonic = to
            tick()
        }
        now.wall += end - now.monotonic
        now.monotonic = end
    }

    func take(_ id: RequestID) -> Outcome? {
        defer { answers[id] = nil }
        return answers[id]
    }

    // MARK: Commands

    func register(
        _ host: String, app: String = "a.b", env: String = "dev", zone: String = "sh001",
        status: InstanceStatus = .up, addrs: [String] = ["http://1.1.1.1:80"],
        release: String = "1", metadata: [(String, String)] = [], sender: Sender = .client,
        version: RecordVersion = 0, author: String = ""
    ) -> Outcome? {
        var registration = Registration(
            key: key(host, app: app, env: env, zone: zone),
            content: content(addrs: addrs, version: release, metadata: metadata), status: status,
            sender: sender, version: version)
        registration.author.address = author
        let input = registration
        return take(send { id, _ in .requested(id, .register(input)) })
    }

    /// Registers, and returns the request: its answer may wait for other nodes.
    func registering(_ host: String) -> RequestID {
        let registration = Registration(key: key(host), content: content(), status: .up)
        return send { id, _ in .requested(id, .register(registration)) }
    }

    func cancelling(_ host: String) -> RequestID {
        send { id, batch in
            .requested(id, .cancel(Cancellation(key: append(key(host).packed, to: &batch))))
        }
    }

    func renew(
        _ host: String, app: String = "a.b", env: String = "dev", zone: String = "sh001",
        sender: Sender = .client, version: RecordVersion = 0
    ) -> Outcome? {
        let packed = key(host, app: app, env: env, zone: zone).packed
        return take(
            send { id, batch in
                let key = append(packed, to: &batch)
                return .requested(id, .renew(Renewal(key: key, sender: sender, version: version)))
            })
    }

    func cancel(
        _ host: String, app: String = "a.b", env: String = "dev", zone: String = "sh001",
        sender: Sender = .client, version: RecordVersion = 0
    ) -> Outcome? {
        let packed = key(host, app: app, env: env, zone: zone).packed
        return take(
            send { id, batch in
                let key = append(packed, to: &batch)
                return .requested(
                    id, .cancel(Cancellation(key: key, sender: sender, version: version)))
            })
    }

    func set(_ changes: [SetRequest.Change], sender: Sender = .client, version: RecordVersion = 0)
        -> Outcome?
    {
        let setting = SetRequest(changes: changes, sender: sender, version: version)
        return take(send { id, _ in .requested(id, .set(setting)) })
    }

    func fetch(
        app: String = "a.b", env: String = "dev", zone: String = "", statuses: UInt8 = 1
    ) -> Outcome? {
        take(
            send { id, batch in
                let filter = Query.Filter(
                    zone: batch.store(Array(zone.utf8)), statuses: statuses, needsRenewalTimes: true
                )
                let apps = batch.store(apps: [(appKey(app, env: env), 0)])
                return .requested(id, .query(Query(.apps(apps, filter))))
            })
    }

    /// The query behind a `balance`.
    func balance(app: String = "a.b", env: String = "dev") -> Outcome? {
        take(
            send { id, batch in
                let apps = batch.store(apps: [(appKey(app, env: env), 0)])
                return .requested(id, .query(Query(.apps(apps))))
            })
    }

    /// Nil: no schedule any more.
    func schedule(_ app: String, env: String = "dev", _ rules: [ZoneSchedule.Rule]?) {
        let schedule = rules.map { ZoneSchedule(rules: $0) { _ in [] } }
        var batch = Batch()
        batch.inputs.append(
            .scheduled([Scheduled(app: appKey(app, env: env), schedule: schedule)]))
        step(batch)
        wait(10 * TimeSpan.millisecond)
    }

    /// Polls and returns the request; its answer is there at once, or later.
    func poll(
        _ apps: [(String, Int64)], env: String = "dev", zone: String = "",
        hold: TimeSpan = 30 * TimeSpan.second, statuses: UInt8 = 1, denied: [Int] = [],
        _ options: Query.Wait.Options = []
    ) -> RequestID {
        send { id, batch in
            let asked = batch.store(apps: apps.map { (appKey($0, env: env), $1) })
            for index in denied { batch.askedApps[index].isDenied = true }
            let filter = Query.Filter(zone: batch.store(Array(zone.utf8)), statuses: statuses)
            let wait = Query.Wait(hold: hold, options: options)
            return .requested(id, .query(Query(.apps(asked, filter), wait: wait)))
        }
    }

    func hangUp(peer address: String) {
        var batch = Batch()
        batch.inputs.append(.peerHungUp(address))
        step(batch)
    }

    func hangUp(_ id: RequestID) {
        var batch = Batch()
        batch.inputs.append(.clientLeft(id))
        step(batch)
    }

    // MARK: Other nodes

    /// A starting node asks for the states of checks and for tombstones last. Has `peer` respond
    /// that it knows none, and returns the other calls.
    func takeCalls(answeringChecksAs peer: NodeID) -> [PeerCall] {
        let checks = [UInt16(node.settings.cluster.buckets + 1)]
        return takeCalls().flatMap { call -> [PeerCall] in
            guard case .entries(let entries) = call.exchange,
                entries.buckets == checks || entries.tombstonesAfter != nil,
                let outcome = Recorder.agree(call.exchange)
            else { return [call] }
            send { _, _ in .peerReplied(call.id, PeerReply(node: peer, outcome: outcome)) }
            return takeCalls(answeringChecksAs: peer)
        }
    }

    /// What the node answers to another one.
    func answer(_ exchange: Exchange) -> ExchangeReply? {
        let id = send { id, _ in .requested(id, .exchange(exchange)) }
        guard case .exchanged(let reply)? = take(id) else { return nil }
        return reply
    }

    /// Another node tells of these records.
    @discardableResult
    func hear(_ records: [Record], isSameZone: Bool = true) -> ChangesReply {
        var changes = Changes(isSameZone: isSameZone)
        changes.records = records
        return hear(changes)
    }

    @discardableResult
    func hear(_ changes: Changes) -> ChangesReply {
        guard case .changes(let reply)? = answer(.changes(changes)) else { return ChangesReply() }
        return reply
    }

    /// The instance, if the node holds it.
    func held(_ host: String) -> Instance? { node.held(key(host)) }

    // MARK: What consumers see

    /// What a fetch of all statuses gives: host names in order, with their status.
    func hosts(app: String = "a.b", env: String = "dev", zone: String = "") -> [String] {
        guard let view = fetch(app: app, env: env, zone: zone, statuses: 3)?.view else {
            return []
        }
        return view.hosts
    }

    /// The timestamp that a consumer of the zone gets; 0 if there is nothing for it.
    func latest(_ app: String = "a.b", zone: String = "") -> Int64 {
        fetch(app: app, zone: zone, statuses: 3)?.view?.latest ?? 0
    }
}

/// Whether the timestamps of all these nodes name the same list.
func agree(_ nodes: [TestNode], on app: String = "a.b") -> Bool {
    let timestamps = nodes.map { $0.latest(app) }
    return timestamps.allSatisfy { !LatestTimestamp.differ($0, timestamps[0]) }
}

func append(_ bytes: [UInt8], to batch: inout Batch) -> ByteRange {
    let range = ByteRange(start: batch.bytes.count, count: bytes.count)
    batch.bytes += bytes
    return range
}

func key(
    _ host: String, app: String = "a.b", env: String = "dev", zone: String = "sh001"
) -> InstanceKey {
    guard
        let key = InstanceKey(
            env: Array(env.utf8), appid: Array(app.utf8), zone: Array(zone.utf8),
            hostname: Array(host.utf8))
    else { preconditionFailure("a test key is too long") }
    return key
}

func appKey(_ app: String, env: String = "dev") -> AppKey {
    guard let key = AppKey(env: Array(env.utf8), appid: Array(app.utf8)) else {
        preconditionFailure("a test key is too long")
    }
    return key
}

func content(
    region: String = "sh", addrs: [String] = ["http://1.1.1.1:80"], version: String = "1",
    metadata: [(String, String)] = []
) -> InstanceContent {
    let entries = metadata.map {
        InstanceContent.Entry(key: Array($0.0.utf8), value: Array($0.1.utf8))
    }
    guard
        let content = InstanceContent(
            region: Array(region.utf8), version: Array(version.utf8),
            addrs: addrs.map { Array($0.utf8) }, metadata: entries)
    else { preconditionFailure("a test content is too long") }
    return content
}

/// A record of an instance as another node may tell it.
func record(
    _ host: String, app: String = "a.b", zone: String = "sh001", version: RecordVersion,
    content: InstanceContent = content(), status: InstanceStatus = .up, age: TimeSpan = 0
) -> Record {
    let state = Record.State(content: content, status: status, registered: 1, upSince: 1)
    return Record(
        key: key(host, app: app, zone: zone), version: version, kind: .instance(state),
        age: age)
}

extension Changes {
    mutating func renew(_ key: InstanceKey, version: RecordVersion, age: TimeSpan) {
        let range = ByteRange(start: bytes.count, count: key.packed.count)
        bytes += key.packed
        renewals.append(Renewal(key: range, version: version, age: age))
    }
}

extension InstanceKey {
    var host: String { String(decoding: packed[hostname.range], as: UTF8.self) }
}

extension Instance {
    var host: String { key.host }
    var metadata: [String: String] {
        var result: [String: String] = [:]
        for entry in content.unpacked.metadata {
            result[String(decoding: entry.key, as: UTF8.self)] =
                String(decoding: entry.value, as: UTF8.self)
        }
        return result
    }
}

extension AppView {
    var hosts: [String] { zones.flatMap { $0.rows.map(\.instance.host) } }
    var instances: [Instance] { zones.flatMap { $0.rows.map(\.instance) } }
    var zoneNames: [String] { zones.map { String(decoding: $0.name, as: UTF8.self) } }
}

extension Outcome {
    /// The wire's code, to compare outcomes by.
    var code: Int {
        switch self {
        case .apps(let views, _): views.isEmpty ? -404 : 0
        case .done, .renewed, .catalog, .everything, .nodes, .drained, .drains, .events,
            .inspection, .exchanged, .steered, .rules, .feed, .consumers, .status, .examined:
            0
        case .senderIsOlder: -409
        case .senderIsNewer, .notFound: -404
        case .unchanged: -304
        case .refused(.invalid, _): -400
        case .refused(.forbidden, _): -403
        case .refused(.notReady, _): -500
        case .refused(.overloaded, _), .refused(.stopping, _): -503
        }
    }

    var view: AppView? { if case .apps(let views, _) = self { views.first } else { nil } }

    var instance: Instance? {
        switch self {
        case .renewed(let instance, _), .senderIsOlder(let instance, _),
            .senderIsNewer(let instance, _):
            instance
        default: nil
        }
    }
}
