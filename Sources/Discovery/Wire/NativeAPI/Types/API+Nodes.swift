import DiscoveryCore

extension API {
    /// An item of `nodes`.
    package struct Node: JSONRecord {
        package var address = ""
        /// 0: reachable.
        package var status = 0
        package var zone = ""
        package var isStoreFailing = false
        package var isRefusing = false
        /// Only in the responding node's own item, and only with `all_zones`.
        package var cluster: ClusterIdentity?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("addr", &address)
            member("status", &status)
            member("zone", &zone)
            member("store_failing", &isStoreFailing, .sparse)
            member("refusing", &isRefusing, .sparse)
            member("cluster", &cluster, .sparse)
        }
    }

    /// The data of `status`.
    package struct Status: JSONRecord {
        /// Whether the node has started empty, and providers may still have to register again.
        package var isFilling = false
        /// Whether the caller may read only some apps, and so may miss problems.
        package var isLimited = false
        /// How many of `moreProblems` forbid a restart. Nil if no problem is left out.
        package var moreBlocking: Int?
        /// How many problems are left out.
        package var moreProblems = 0
        /// The responding node comes first.
        package var nodes: [Member] = []
        /// What the reachable peers have said of nodes, each with `seenBy`.
        package var peerProblems: [Problem] = []
        package var problems: [Problem] = []
        /// Nil at a node of release 2.0.
        package var usage: Usage?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("filling", &isFilling, .sparse)
            member("limited", &isLimited, .sparse)
            member("more_blocking", &moreBlocking, .sparse)
            member("more_problems", &moreProblems)
            member("nodes", &nodes)
            member("peer_problems", &peerProblems, .sparse)
            member("problems", &problems)
            member("usage", &usage, .sparse)
        }
    }

    /// What the responding node uses of its machine, and its limits.
    package struct Usage: JSONRecord {
        /// Since the node's start.
        package var cpuMilliseconds = 0
        /// How many cores can serve requests at once.
        package var cores = 0
        package var residentBytes = 0
        package var residentBytesMax = 0
        package var instanceBytes = 0
        package var instanceBytesMax = 0
        package var files = 0
        package var filesMax = 0

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("cpu_milliseconds", &cpuMilliseconds)
            member("cores", &cores)
            member("resident_bytes", &residentBytes)
            member("resident_bytes_max", &residentBytesMax)
            member("instance_bytes", &instanceBytes)
            member("instance_bytes_max", &instanceBytesMax)
            member("files", &files)
            member("files_max", &filesMax)
        }
    }

    package struct Member: JSONRecord {
        package var address = ""
        package var isBilibili = false
        package var divergent: Int?
        package var lagMilliseconds: Int64?
        package var name: String?
        /// Where the node is called, if that is not `address`; see `DialedPort`.
        package var openAddress = ""
        package var isReachable = false
        package var version = ""
        package var writesQueued: Int?
        package var zone = ""

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("address", &address)
            member("bilibili", &isBilibili)
            member("divergent", &divergent, .sparse)
            member("lag_milliseconds", &lagMilliseconds, .sparse)
            member("name", &name, .optional)
            member("open_address", &openAddress, .sparse)
            member("reachable", &isReachable)
            member("version", &version)
            member("writes_queued", &writesQueued, .sparse)
            member("zone", &zone)
        }
    }

    package struct Problem: JSONRecord {
        package var app: AppName?
        /// See `DiscoveryWire.Problem` for this and for `node`.
        package var apps: [AppName] = []
        package var beginTimestamp: Int64?
        package var blocksRestart = false
        /// The two parts of `text`, and when the problem ends.
        package var cause = ""
        package var remedy = ""
        package var ends = ""
        package var kind = ""
        package var node = ""
        /// The names of the nodes that report the problem; empty in a node's own list.
        package var seenBy: [String] = []
        package var severity = ""
        package var subject = ""
        package var text = ""

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("app", &app, .sparse)
            member("apps", &apps, .sparse)
            member("begin_timestamp", &beginTimestamp, .sparse)
            member("blocks_restart", &blocksRestart)
            member("cause", &cause, .sparse)
            member("ends", &ends, .sparse)
            member("kind", &kind)
            member("node", &node, .sparse)
            member("remedy", &remedy, .sparse)
            member("seen_by", &seenBy, .sparse)
            member("severity", &severity)
            member("subject", &subject)
            member("text", &text)
        }
    }
}

extension API.Node {
    init(_ entry: NodeEntry) {
        address = entry.openAddress
        status = entry.status
        zone = entry.zone
        isRefusing = entry.isRefusing
    }
}

extension API.Problem {
    package init(_ problem: Problem) {
        app = problem.app.map(API.AppName.init)
        blocksRestart = problem.blocksRestart
        (cause, remedy, ends) = (problem.cause, problem.remedy, problem.kind.ending)
        kind = problem.kind.rawValue
        severity = problem.severity.rawValue
        subject = problem.subject
        (node, beginTimestamp) = (problem.node, problem.begin?.nanoseconds)
        apps = problem.apps.prefix(Self.appsMax).map(API.AppName.init)
        compose()
    }
}
