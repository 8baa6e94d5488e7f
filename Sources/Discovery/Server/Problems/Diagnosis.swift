internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// What the process around the node contributes to the list of problems.
struct ProcessFacts: Sendable {
    /// The machine's own clocks, right or wrong.
    var now: Moment
    var isStoreFailing = false
    var isStoreHung = false
    var isDiskFull = false
    var isStoreLost = false
    var hasRefusedStore = false
    var isAuditFailing = false
    var startObstacle: StartCheck.Obstacle?
    /// The settings whose files have changed, but cannot be used.
    var ignoredFiles: [String] = []
    /// In seconds since 1970.
    var certificate: (start: Int, end: Int)?
    var nextCA: (start: Int, end: Int)?
    var nextACLEnd: CalendarDay?
    var ownDigests = SharedSettings.Digests()
    var peerDigests: [SharedSettings.Peer: SharedSettings.Digests] = [:]
    var refusedApps: [AppKey] = []
    /// The addresses of the peers to which many packets are lost.
    var lossyPeers: Set<String> = []
    /// The IP addresses from which this node has lately refused a node's write.
    var refusedSenders: Set<String> = []
}

/// Finds the problems of a node. A pure function of its facts, which ignores `Problem.Kind.grace`.
///
/// Anybody who may list the nodes may read these sentences, so they name settings, and never quote
/// a path or a file.
struct Diagnosis {
    let node: NodeFacts
    let process: ProcessFacts
    /// This node comes first.
    let members: [NodeStatus.Member]

    private static let lagMax = 10 * TimeSpan.second
    private static let storeLagMax = TimeSpan.minute
    /// A step of the shortest warm-up. Responses tell the time in whole seconds.
    private static let clockErrorMax = 10 * TimeSpan.second
    private static let refusalsMax = 16
    private static let noticeSeconds = 14 * 86_400

    private var own: String { members[0].title }

    /// The critical ones come first, and among them those of nodes.
    var problems: [Problem] {
        let parts = [
            readiness, namesakes, members.dropFirst().flatMap(problems(of:)), differences,
            refusals, clocks, store, losses, files, expiries, refusedWrites, protections, apps,
            rules,
            stranded, maintenances,
        ]
        let all = parts.joined()
        return all.filter { $0.severity == .critical } + all.filter { $0.severity != .critical }
    }

    // MARK: The cluster

    private var readiness: [Problem] {
        if let seeds = node.awaitedSeeds {
            let awaited = seeds.isEmpty ? "its seeds" : seeds.joined(separator: ", ")
            return [
                Problem(
                    .storeWaiting, own, .critical, blocksRestart: true,
                    "\(own) has an old store, and waits for \(awaited)",
                    remedy: "start these seeds, or reload the node without them")
            ]
        }
        let report = node.report
        let cause: String
        var apps: [AppKey] = []
        if report.isStopping {
            cause = "is about to stop"
        } else if report.isJoining || node.isTransferring && report.withholding == nil {
            cause = "has not finished copying the registry"
        } else if let withheld = report.withholding {
            (cause, apps) = (withheld.predicate, withheld.apps.filter(node.isReadable))
        } else {
            return []
        }
        return [
            Problem(
                .notReady, own, .warning, blocksRestart: true, apps: apps, "\(own) \(cause)",
                remedy: "wait for it")
        ]
    }

    private func digests(of member: NodeStatus.Member) -> SharedSettings.Digests? {
        member.peer.flatMap { process.peerDigests[$0] }
    }

    /// The fewest nodes come first, because they have most likely missed a change.
    private var differences: [Problem] {
        let all = zip(members, [process.ownDigests] + members.dropFirst().map(digests))
        return SharedSettings.Group.allCases.compactMap { group in
            let known = all.compactMap { member, digests in
                digests?.groups[group].map { (name: member.name ?? "", digest: $0) }
            }
            let sides = Dictionary(grouping: known, by: \.digest).values
                .map { $0.map(\.name).sorted() }.sorted { ($0.count, $0[0]) < ($1.count, $1[0]) }
            guard sides.count > 1 else { return nil }
            let others = sides.dropFirst().map(Message.list).joined(separator: ", and from ")
            return Problem(
                .settingsDiffer, group.rawValue, group == .acls ? .critical : .warning, node: "",
                "\(Message.each(of: sides[0])) differs from \(others) in \(group.subject)",
                remedy: group.remedy)
        }
    }

    private var namesakes: [Problem] {
        guard digests(of: members[0]) != nil else { return [] }
        let cause = "another node has the name of \(own)"
        return [
            Problem(.nameTaken, own, .critical, cause, remedy: "give each node its own env.host")
        ]
    }

    private func problems(of peer: NodeStatus.Member) -> [Problem] {
        let (name, isNear) = (peer.title, peer.entry.zone == members[0].entry.zone)
        var found: [Problem] = []
        if peer.link?.kind == .own, Version.isTooOld(peer.version) {
            let cause = "\(name) runs release \(peer.version), which is too old"
            let remedy =
                "upgrade all nodes to \(Version.oldestPeer) first, or stop all nodes at once and "
                + "upgrade them"
            found.append(
                Problem(.peerTooOld, name, .critical, blocksRestart: true, cause, remedy: remedy))
        }
        if peer.entry.isRefusing {
            let refusing = Problem(
                .peerRefusing, name, .critical, blocksRestart: true,
                "\(name) refuses every message of \(own)",
                remedy: "make the refused node its seed, or compare cluster.token, env and release")
            return found + [refusing]
        }
        guard let link = peer.link else { return found }
        if link.kind == .own, !link.isSteady {
            let cause = "calls to or from \(name) keep failing"
            let remedy = "check its load and its network"
            found.append(Problem(.peerUnsteady, name, .warning, cause, remedy: remedy))
        }
        if process.lossyPeers.contains(link.address) {
            let cause = "over 15 % of the packets to \(name) are lost"
            found.append(Problem(.packetLoss, name, .warning, cause, remedy: "check the network"))
        }
        func add(
            _ kind: Problem.Kind, _ severity: Problem.Severity, _ cause: String, remedy: String
        ) {
            found.append(
                Problem(kind, name, severity, blocksRestart: isNear, cause, remedy: remedy))
        }
        if !peer.isReachable {
            add(
                .peerUnreachable, .critical, "\(name) is unreachable",
                remedy: "start it, repair the network, or remove the seed")
        } else if link.lag > Self.lagMax {
            add(
                .peerBehind, .warning, "writes for \(name) wait for over 10 s",
                remedy: "check its load and the bandwidth")
        } else if link.heartbeatLag > Self.lagMax {
            add(
                .peerBehind, .warning, "heartbeats from \(name) are over 10 s behind",
                remedy: "check the link's bandwidth and MTU")
        }
        return found
    }

    /// A refused bilibili node cannot report that itself, and the cluster lacks its writes.
    private var refusals: [Problem] {
        let remedy =
            "if it is your node, add it to the seeds or to cluster.allow, or compare cluster.token"
        return process.refusedSenders.sorted().prefix(Self.refusalsMax).map { sender in
            let peer = members.first { member in
                guard let link = member.link, link.kind != .own else { return false }
                return ServerAddress(link.address).flatMap { IPAddress($0.host) }
                    == IPAddress(sender)
            }
            return Problem(
                .peerRefused, "\(sender) at \(own)", peer == nil ? .warning : .critical,
                blocksRestart: peer != nil, node: own,
                "\(own) refuses \(peer?.title ?? sender) as a node",
                remedy: remedy)
        }
    }

    /// The clock in the middle counts as right. Of two in the middle, the later one does.
    private var clocks: [Problem] {
        let ownOffset = process.now.wall - WallTime(process.now.monotonic.nanoseconds)
        let offsets =
            [(name: own, offset: ownOffset)]
            + members.filter(\.isReachable).compactMap { peer in
                peer.link?.clockOffset.map { (name: peer.title, offset: $0) }
            }
        let middle = offsets.map(\.offset).sorted()[offsets.count / 2]
        return offsets.compactMap { name, offset in
            let error = offset.subtractingSaturated(middle)
            guard error.magnitude > Self.clockErrorMax else { return nil }
            let side = error > .zero ? "ahead of" : "behind"
            return Problem(
                .wrongClock, name, .warning,
                "the clock of \(name) is more than 10 s \(side) other nodes",
                remedy: "run NTP on all nodes")
        }
    }

    // MARK: The process

    private static let seeLog = "its log says why"

    private var store: [Problem] {
        let (cause, remedy): (String, String)
        if process.isStoreFailing, process.isDiskFull {
            (cause, remedy) = (
                "cannot write its store, because its disk is full", "free some space"
            )
        } else if process.isStoreFailing {
            (cause, remedy) = ("cannot write its store", Self.seeLog)
        } else if process.isStoreHung || node.report.savingLag > Self.storeLagMax {
            (cause, remedy) = ("cannot write its store in time", "check whether its disk hangs")
        } else if process.isDiskFull {
            (cause, remedy) = ("has no room for its store to grow", "free some space on its disk")
        } else if process.now.monotonic < node.lastUnstoredWrite + TimeSpan.minute {
            let cause = "\(own) has acknowledged a write that its disk had not taken within 2 s"
            return [Problem(.storeSlow, own, .warning, cause, remedy: "check the disk's load")]
        } else {
            return []
        }
        return [
            Problem(
                .storeFailing, own, .critical, blocksRestart: true, "\(own) \(cause)",
                remedy: remedy)
        ]
    }

    private var losses: [Problem] {
        let store = Problem(
            .storeLost, own, .critical,
            "\(own) has lost or set aside its store, and may lack records",
            remedy: "its log says what to do")
        let audit = Problem(
            .auditFailing, own, .critical, "\(own) cannot write audit.file", remedy: Self.seeLog)
        let refused = Problem(
            .storeSetAside, own, .warning,
            "\(own) has set an outdated store aside, which may hold the only copy of a write",
            remedy: "delete the outdated or foreign file in its store.folder, or restore it")
        return (process.isStoreLost ? [store] : []) + (process.hasRefusedStore ? [refused] : [])
            + (process.isAuditFailing ? [audit] : [])
    }

    private var files: [Problem] {
        let obstacle = process.startObstacle.map {
            let (cause, remedy) =
                $0.isDenied
                ? ("its user lacks the permission for", "correct the file's group and mode")
                : ("of a mistake in", "run discovery check-config on its machine")
            return Problem(
                .cannotStart, own, .critical, blocksRestart: true,
                "\(own) would not start again, because \(cause) \($0.file)", remedy: remedy)
        }
        // A start has nothing to keep, so it would take the credentials that the node now ignores.
        let credentials = [StartCheck.tokens, StartCheck.acls, StartCheck.certificates]
        return (obstacle.map { [$0] } ?? [])
            + process.ignoredFiles.filter { $0 != process.startObstacle?.file }.map {
                Problem(
                    .fileIgnored, "\($0) of \(own)", .warning,
                    blocksRestart: credentials.contains($0), node: own,
                    "\(own) cannot use a file of \($0), and keeps what it had", remedy: Self.seeLog)
            }
    }

    private var expiries: [Problem] {
        let now = Int(process.now.wall.nanoseconds / 1_000_000_000)
        var found: [Problem] = []
        let certificates = [
            (
                process.certificate, "certificate",
                "the certificate of \(own), or an issuer in its chain,", "renew it"
            ),
            (
                process.nextCA, "CA", "a CA in tls.ca or tls.client_ca of \(own)",
                "replace or remove it"
            ),
        ]
        // A certificate that is issued for a day is always near its end.
        for case ((let start, let end)?, let kind, let subject, let remedy) in certificates
        where end - now < min(Self.noticeSeconds, (end - start) / 5) {
            found.append(
                Problem(
                    .expiring, "\(kind) of \(own)", end < now ? .critical : .warning, node: own,
                    "\(subject) \(end < now ? "has expired" : "expires soon")", remedy: remedy))
        }
        if let day = process.nextACLEnd, day.start - now < Self.noticeSeconds {
            let remedy = "extend or remove it in auth.file"
            found.append(
                Problem(
                    .expiring, "ACL", .warning, node: "", "an ACL expires on \(day)", remedy: remedy
                ))
        }
        return found
    }

    private var refusedWrites: [Problem] {
        let apps = process.refusedApps.filter(node.isReadable)
        let problem = Problem(
            .writesRefused, "registry", .warning, node: "", apps: apps,
            "the ACLs keep refusing the writes of some apps",
            remedy: "give their programs a token that may write them; the log names the callers")
        return apps.isEmpty ? [] : [problem]
    }

    // MARK: The apps

    private static let checkNetwork = "check whether a rack or a link is down"

    private var protections: [Problem] {
        let paused = Problem(
            .evictionsPaused, "registry", .critical,
            "evictions are paused, because many instances miss their heartbeats",
            remedy: Self.checkNetwork)
        let timeouts = Problem(
            .massTimeout, "registry", .critical,
            "the checks of most machines in a zone time out", remedy: Self.checkNetwork)
        return (node.report.isSelfPreserving ? [paused] : [])
            + (node.report.health.isInMassTimeout ? [timeouts] : [])
    }

    private var apps: [Problem] {
        if node.apps.apps.isEmpty { return [] }
        let consumers = node.apps.activeConsumers()
        let sorted = node.apps.apps
            .filter { !Node.isNodesApp($0.app.packed.span) && !$0.app.isOfLoadTest }
            .sorted { $0.app.precedes(before: $1.app) }
        return sorted.compactMap { figures in
            let (app, name) = (figures.app, figures.app.fullName)
            let (isRead, states) = (consumers[app] != nil, figures.states)
            let seeWhy = "discovery why shows the cause"
            switch figures.condition(hasConsumers: isRead) {
            case .down where states.total == 0:
                return Problem(
                    .appDown, name, .critical, app: app,
                    "\(name) has no instance, but a consumer has read it in the last 15 minutes",
                    remedy: "discovery consumers shows who")
            case .down:
                // A standby has taken all its instances out on purpose, and a drain may have too.
                let isFault = states[.failing] + states[.unreachable] > 0
                guard isRead || isFault || states[.drained] > 0 else { return nil }
                return Problem(
                    .appDown, name, isRead || isFault ? .critical : .warning, app: app,
                    "\(name) has no serving instance (\(states.text))", remedy: seeWhy)
            case .failingOpen:
                return Problem(
                    .appFailingOpen, name, .critical, app: app,
                    "\(name) fails open, so its unreachable instances stay listed",
                    remedy: Self.checkNetwork)
            case .degraded where states.isMostlyFailed:
                return Problem(
                    .appDegraded, name, .warning, app: app,
                    "\(name) has lost most of its instances (\(states.text))", remedy: seeWhy)
            case .degraded, .empty, .well: return nil
            }
        }
    }

    private var rules: [Problem] {
        let remedy = "change or clear the rule"
        // Not every reader may learn which zone or machine is evacuated.
        let exemption = Problem(
            .ruleIneffective, "evacuations", .warning,
            "apps without a healthy instance elsewhere are exempt from an evacuation",
            remedy: "discovery rules shows which; start such instances before you turn anything off"
        )
        let isExempt = node.rules.entries.contains { $0.subject.app == nil && $0.exemptCount > 0 }
        return (isExempt ? [exemption] : [])
            + node.rules.faults.map { app, rule, cause in
                let fault = "\(rule): \(cause)"
                return Problem(.ruleIneffective, fault, .warning, app: app, fault, remedy: remedy)
            }
    }

    private var stranded: [Problem] {
        node.stranded.map {
            let place = "\($0.kind.rawValue) \($0.name)"
            return Problem(
                .instancesStranded, place, .warning,
                "services of Consul or Eureka are in the \(place), which has no known node",
                remedy: "start a node there, or after a rename register them again")
        }
    }

    private var maintenances: [Problem] {
        Set(node.rules.maintenances.flatMap(\.appsOfNewcomers)).sorted { $0.precedes(before: $1) }
            .map { app in
                Problem(
                    .maintenanceInherited, app.fullName, .warning, app: app,
                    "\(app.fullName) has registered on a machine in maintenance, and gets no "
                        + "traffic there", remedy: "discovery rules shows the machine")
            }
    }
}
