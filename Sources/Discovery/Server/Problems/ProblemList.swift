internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Synchronization

/// The problems of this node. Each reader gets them from fresh facts. A regular review keeps only
/// how long each has lasted, and logs its beginning and its end. Callable from any thread.
final class ProblemList: Sendable {
    private struct Key: Hashable {
        let kind: Problem.Kind
        let subject: String

        init(_ problem: Problem) { (kind, subject) = (problem.kind, problem.subject) }
    }

    private struct Seen {
        let since: Moment
        /// The highest severity with which the problem is in the log.
        var logged: Problem.Severity?
    }

    static let reviewMilliseconds = 5_000
    /// Further problems are logged in later reviews.
    private static let linesMax = 20

    private let name: String
    private let services: NodeServices
    private let start: FileWatcher<StartCheck>?
    private let logger: Logger
    private let seen = Mutex<[Key: Seen]>([:])
    /// The names of the peers by their addresses. A dead node's registration ends with its lease.
    private let names = Mutex<[String: String]>([:])

    init(name: String, services: NodeServices, start: StartCheck?, logger: Logger) {
        (self.name, self.services, self.logger) = (name, services, logger)
        self.start = start.map(FileWatcher.init)
    }

    func watch(_ queue: NodeQueue) {
        start?.start()
        repeatEvery(milliseconds: Self.reviewMilliseconds, "problems") { [self] in
            review(queue.look { $0.facts(at: Clocks.now) })
        }
    }

    func status(_ facts: NodeFacts) -> NodeStatus {
        var status = diagnose(facts)
        status.problems = Self.listed(status.problems, seen.withLock { $0 }, at: Clocks.now)
            .filter { $0.app.map(facts.isReadable) ?? true }
        status.peerProblems = services.peerProblems.problems(isReadable: facts.isReadable)
        return status
    }

    /// A link is unsteady while its peer is unreachable too, which says enough.
    private static func listed(_ all: [Problem], _ seen: [Key: Seen], at now: Moment) -> [Problem] {
        let unreachable = Set(all.filter { $0.kind == .peerUnreachable }.map(\.subject))
        return all.compactMap { found in
            var problem = found
            let since = seen[Key(problem)]?.since ?? now
            problem.begin = since.wall
            let isImplied = problem.kind == .peerUnsteady && unreachable.contains(problem.subject)
            return now.monotonic - since.monotonic >= problem.kind.grace && !isImplied
                ? problem : nil
        }
    }

    private func diagnose(_ facts: NodeFacts) -> NodeStatus {
        var status = NodeStatus(
            facts, name: name, version: Version.number, lastNames: names.withLock { $0 })
        let known = status.members.compactMap { peer in peer.name.map { (peer.entry.address, $0) } }
        names.withLock { $0 = Dictionary(known) { $1 } }
        services.peerProblems.follow(status.members)
        status.problems = Diagnosis(node: facts, process: process, members: status.members).problems
        return status
    }

    private var process: ProcessFacts {
        var facts = ProcessFacts(now: Clocks.now)
        let rights = services.rights.figures(at: Int(Clocks.wall / 1_000_000_000))
        let tls = services.tls?.status
        (facts.isStoreFailing, facts.isStoreHung) = (
            !services.store.isWorking, services.store.isHung
        )
        facts.isDiskFull = services.store.isDiskFull
        facts.isStoreLost = services.store.isLost
        facts.hasRefusedStore = services.store.hasRefusedFile
        facts.isAuditFailing = services.audit.isFailing
        facts.startObstacle = start.flatMap { $0.status }
        if services.peers.status.hasProblem { facts.ignoredFiles.append(StartCheck.tokens) }
        if rights.hasProblem { facts.ignoredFiles.append(StartCheck.acls) }
        if tls?.hasProblem == true { facts.ignoredFiles.append(StartCheck.certificates) }
        if services.scheduler?.status.problems ?? 0 > 0 { facts.ignoredFiles.append("[scheduler]") }
        facts.certificate = (tls?.value.certificate.validity).map { ($0.start, $0.end) }
        facts.nextCA = tls?.value.nextCA.map { ($0.start, $0.end) }
        facts.nextACLEnd = rights.nextEnd
        facts.ownDigests = services.shared.own
        facts.peerDigests = services.shared.heard(at: facts.now.monotonic)
        facts.refusedApps = services.rights.refusedWrites.persistent(at: facts.now.monotonic)
        facts.refusedSenders = services.audit.refusedSenders.recent(at: facts.now.monotonic)
        facts.lossyPeers = services.loss.lossyPeers(at: facts.now.monotonic)
        return facts
    }

    /// A problem is logged when a second review finds it, so that a restart leaves no lines.
    private func review(_ facts: NodeFacts) {
        let (all, now) = (diagnose(facts).problems, Clocks.now)
        let old = seen.withLock { $0 }
        var new = Dictionary(all.map { (Key($0), old[Key($0)] ?? Seen(since: now)) }) { $1 }
        let listed = Self.listed(all, old, at: now)
        let begun = listed.filter { problem in
            old[Key(problem)].map { $0.logged != .critical && $0.logged != problem.severity }
                ?? false
        }
        let told = listed.filter { !$0.kind.isOfApps }.map { API.Problem($0).text }.joined()
        services.shared.tell(problems: told.isEmpty ? "" : SharedSettings.digest(of: told))
        for problem in begun.prefix(Self.linesMax) {
            new[Key(problem)]?.logged = problem.severity
            logger.log(
                level: problem.severity == .critical ? .error : .warning,
                "problem: \(Message.shown(API.Problem(problem).text))",
                metadata: ["kind": "\(problem.kind.rawValue)"])
        }
        for (key, entry) in old where entry.logged != nil && new[key] == nil {
            logger.notice(
                "a problem has ended",
                metadata: ["kind": "\(key.kind.rawValue)", "subject": "\(key.subject)"])
        }
        seen.withLock { [new] in $0 = new }
    }
}
