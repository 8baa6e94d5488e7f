import Glibc

/// What the command line says.
struct Options {
    var command = "help"
    var server = ""
    /// The other build in `versus`, `paced`, `wake`, `changes` and `crowd`.
    var other = ""
    /// Nil: the node's default, and both engines in the scenarios that compare them.
    var engine: Engine?
    var baseline = ""
    var callCount = ""
    /// Texts that the name of a row must all contain.
    var only: [String] = []
    /// The length of one comparison of rates.
    var seconds = 6.0
    /// How often the servers of a comparison are started.
    var starts = 5
    /// Repetitions of what cannot be cut into slices, and the length of those that have one.
    var rounds = 9
    var roundSeconds = 0.5
    var connections = 64
    /// Instances that renew in `renew`.
    var instances = 1_000
    /// Polls in `park`, and clients that reconnect in `tls`.
    var parked = 15_000
    /// Polls in `wake`, providers that crash at once, and checks.
    var waiters = 10_000
    /// The node that a `Driver` sends to.
    var port: UInt16 = 0
    /// Instances of the large node in `scale`.
    var scale = 100_000
    /// Instances of the large app in `register`.
    var largeApp = 10_000
    /// Instances of the smaller registry in `catalogs`.
    var catalog = 20_000
    /// New instances in a slice of registers: 10 to 20 ms of them.
    var registers = 500
    /// How long `park` watches a node do nothing.
    var idleSeconds = 5.0
    /// The length of `soak`.
    var minutes = 30
    /// Time limit of the whole run.
    var limitSeconds = 3_600
    /// A million instances in `scale`, and three runs of each deploy.
    var full = false
    /// Only the answers count, not the speed.
    var smoke = false

    /// Whether the node counts its branches for the compiler.
    var isTraining: Bool { command == "train" }

    static let usage = """
        bench-load: measures a discovery node side by side with a minimal evhttp responder.

        usage: bench-load COMMAND [flags]

        commands
          precision  whether the method sees 2 %: a node against itself, and a known handicap
          renew      renewals of registered instances
          paced      heartbeats and polls on a connection each, against nginx and --other PATH
          fetch      fetch, fetchs and polls with news of an app of 20
          register   new instances in apps of 10 and in an app of 10,000
          park       memory and idle CPU of hanging polls; hanging up
          wake       one change, all waiters answered; against the baseline, or --other PATH
          conditional  memory and wake-up of requests with If-None-Match; against long polls
          lists      polls with gzip for 50 apps or a large app, against only writing the bytes
          scale      memory and renew rate with many instances
          loops      pipelined renewals with two loops against one
          mallocs    allocations per request
          cluster    three nodes: how fast a change shows, what replication costs, a start
          crash      how fast consumers know of killed providers, one and thousands
          checks     what HTTP checks and crash detection cost a node
          deploy     bytes and CPU while a large app changes: plain, gzip, deltas, and etcd
          crowd      heartbeats and a small app while 5,000 consumers follow a deploy; --other PATH
          changes    a small app's changes on an idle node, against --other PATH
          consul     heartbeats and reads against Consul, if it is in PATH
          routes     each read route of Consul's API against Consul, also after a change
          dns        an app of 2,000 against one of 20; against CoreDNS, if it is in PATH
          catalogs   50 readers of everything, at 20,000 and 200,000 instances; and Consul
          floods     the worst renewal beside thousands of costly requests
          streams    memory of gRPC streams, one change for all, and floods of frames
          evacuation 100,000 instances leave traffic by one order, and come back
          pods       20,000 and 200,000 pods of Kubernetes are imported, and change
          mirror     20,000 instances of Consul are mirrored, if it is in PATH, and change
          splits     reads of an app with a split against one without
          visibility the metrics of 10,000 and 100,000 apps; memory under invented names
          queue      the share of the serial queue in a renewal and a wake-up
          soak       three nodes in production for half an hour; not part of all
          store      what it costs to keep the registry on disk
          forward    `forward` against nginx and --other PATH, and the cost of its lists
          rights     what it costs to enforce rights
          tls        memory of polls over TLS; renewals while all their clients reconnect
          all        everything, as one table
          versus     renew, fetch, polls and register against another build: --other PATH
          smoke      everything in tiny sizes; asserts answers, never speed
          train      the usual requests of all protocols, for a node that records a profile

        flags (default)
          --server PATH       the node (discovery, of the same kind of build)
          --engine NAME       evhttp or direct (evhttp, and both where rows name the engine)
          --baseline PATH     the yardstick (bench-baseline, next to this program)
          --call-count PATH (libbench-call-count.so, next to this program)
          --only TEXT         skips the comparisons and catalogs whose names lack it; repeatable
          --seconds S         of each comparison of rates (6, in versus and precision 10)
          --starts N          of its servers, which share that time (5)
          --rounds N          of wake, cluster and queue (9)
          --connections N     (64)   --instances N  of renew (1000)
          --waiters N         of wake, paced, streams, crash, checks and soak (10000)
          --parked N          of park and tls (15000)
          --scale N           instances of scale and soak (100000)
          --full              a million of them, and three runs of each deploy
          --minutes N         of soak (30)
          --port N            of pulse, which crowd starts by itself
          --limit S           ends the run, whatever it does (3600)
        """

    /// Reads the arguments after the program's name.
    init(_ arguments: [String]) throws {
        let folder = Self.programFolder()
        // bench/ is a package of its own inside the server's: each has a .build of its own.
        server = folder.replacing("/bench/.build/", with: "/.build/") + "/discovery"
        baseline = folder + "/bench-baseline"
        callCount = folder + "/libbench-call-count.so"
        var rest = arguments[...]
        if let first = rest.popFirst() { command = first }
        if command == "smoke" || isTraining { shrink() }
        if isTraining { (seconds, connections, instances) = (1, 64, 1_000) }
        if command == "versus" || command == "precision" { seconds = 10 }
        while let flag = rest.popFirst() {
            if flag == "--full" {
                (full, scale) = (true, 1_000_000)
                continue
            }
            guard let value = rest.popFirst() else { throw BenchError("\(flag) needs a value") }
            try set(flag, value)
        }
    }

    private mutating func set(_ flag: String, _ value: String) throws {
        switch flag {
        case "--server": server = value
        case "--other": other = value
        case "--engine":
            engine = Engine(rawValue: value)
            if engine == nil { throw BenchError("--engine must be evhttp or direct, got \(value)") }
        case "--baseline": baseline = value
        case "--call-count": callCount = value
        case "--only": only.append(value)
        case "--starts": starts = try Self.number(flag, value, 1...100)
        case "--rounds": rounds = try Self.number(flag, value, 1...100)
        case "--seconds": seconds = try Self.seconds(flag, value)
        case "--connections": connections = try Self.number(flag, value, 1...1_000)
        case "--instances": instances = try Self.number(flag, value, 20...900_000)
        // The generator may open 20,000 files, some of which are not waiters.
        case "--waiters": waiters = try Self.number(flag, value, 1...19_000)
        case "--parked": parked = try Self.number(flag, value, 1...19_000)
        case "--scale": scale = try Self.number(flag, value, 1_000...2_000_000)
        case "--minutes": minutes = try Self.number(flag, value, 1...110)
        case "--port": port = UInt16(try Self.number(flag, value, 1...65_535))
        case "--limit": limitSeconds = try Self.number(flag, value, 1...7_200)
        default: throw BenchError("unknown flag \(flag)\n\(Self.usage)")
        }
    }

    /// Sizes for `smoke`: the same code, in about two minutes with a debug build.
    private mutating func shrink() {
        smoke = true
        rounds = 2
        roundSeconds = 0.05
        seconds = 0.1
        starts = 1
        connections = 8
        instances = 40
        waiters = 100
        parked = 100
        scale = 2_000
        largeApp = 200
        catalog = 100
        registers = 100
        idleSeconds = 0.2
        limitSeconds = 600
    }

    var summary: String {
        "\(decimal(seconds, places: 1)) s and \(starts) starts for a ratio,"
            + " \(connections) connections, \(waiters) waiters, \(scale) instances in scale"
    }

    private static func number(
        _ flag: String, _ value: String, _ range: ClosedRange<Int>
    ) throws -> Int {
        guard let number = Int(value), range.contains(number) else {
            throw BenchError(
                "\(flag) must be \(range.lowerBound) to \(range.upperBound), got \(value)")
        }
        return number
    }

    private static func seconds(_ flag: String, _ value: String) throws -> Double {
        guard let seconds = Double(value), seconds > 0, seconds <= 60 else {
            // Instances that are only read must outlast a comparison, and a lease has 90 s.
            throw BenchError("\(flag) must be more than 0 and at most 60, got \(value)")
        }
        return seconds
    }

    /// Where this program lies, as the others are built next to it.
    private static func programFolder() -> String {
        var path = [CChar](repeating: 0, count: 4_096)
        let count = unsafe readlink("/proc/self/exe", &path, path.count)
        let text = String(
            decoding: path[..<max(0, count)].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return text.lastIndex(of: "/").map { String(text[..<$0]) } ?? "."
    }
}
