import BenchSupport
import Glibc

/// A server this run started: the node under test or the yardstick. Ends with its owner.
final class Server {
    private static let startMillisecondsMax = 10_000
    /// A node says goodbye to its peers and serves a short drain.
    private static let stopMillisecondsMax: Int32 = 10_000

    let name: String
    let process: pid_t
    private(set) var port: UInt16 = 0
    /// Of a node only.
    private var adminPort: UInt16?
    private let adminMarker: String?
    private let log: TemporaryFile
    /// Files it reads, kept as long as it runs.
    private let files: [TemporaryFile]
    /// The folder of its store, kept likewise.
    var store: TemporaryFolder?
    /// Empty folders that it made.
    private let folders: [String]
    private var running = true
    private let recordsProfile: Bool

    /// How a server is started.
    struct Launch {
        var name: String
        var arguments: [String]
        var files: [TemporaryFile] = []
        var folders: [String] = []
        var cores: (first: Int32, count: Int32) = (0, 0)
        /// Text on its output right before its port, and before its admin port if it has one.
        var portMarker = ""
        /// The port of a server that does not say it.
        var port: UInt16?
        var adminMarker: String?
        /// False: the caller finds out when the server listens on `port`.
        var waits = true
        /// Library to preload and the file it counts in.
        var preload: (library: String, counter: String)?
        /// Whether the server writes a profile when it exits, and so must not be killed.
        var recordsProfile = false
    }

    init(_ launch: Launch) throws {
        (name, adminMarker) = (launch.name, launch.adminMarker)
        (files, recordsProfile) = (launch.files, launch.recordsProfile)
        folders = launch.folders
        log = try TemporaryFile()
        process = try Self.spawn(launch, output: log.descriptor)
        for _ in 0..<Self.startMillisecondsMax {
            if let port = launch.port, !launch.waits || Connections.isOpen(port) {
                self.port = port
                return
            }
            let output = contents(of: log.path)
            if launch.port == nil,
                let found = output.number(after: launch.portMarker).flatMap(UInt16.init)
            {
                port = found
                guard let marker = launch.adminMarker else { return }
                adminPort = output.number(after: marker).flatMap(UInt16.init)
                if adminPort != nil { return }
            }
            try checkAlive()
            usleep(1_000)
        }
        throw BenchError("\(name) did not say that it listens within 10 s:\n\(logTail)")
    }

    deinit {
        if running { crash() }
        for folder in folders { unsafe rmdir(folder) }
    }

    static func spawn(_ launch: Launch, output: Int32) throws -> pid_t {
        let arguments = (launch.arguments.joined(separator: "\0") + "\0").utf8
            .map { CChar(bitPattern: $0) }
        let process = unsafe bench_spawn(
            arguments, arguments.count, output, launch.cores.first, launch.cores.count,
            launch.preload?.library, launch.preload?.counter)
        guard process > 0 else { throw BenchError("cannot start \(launch.name): \(-process)") }
        return process
    }

    private func checkAlive() throws {
        var status: Int32 = 0
        guard unsafe bench_reap(process, 0, &status) == 0 else {
            running = false
            throw BenchError("\(name) ended at once:\n\(logTail)")
        }
    }

    /// The last lines it wrote.
    var logTail: String {
        String(decoding: contents(of: log.path).suffix(2_000), as: UTF8.self)
    }

    /// Asks all to end, then waits for each. Throws unless they exit with 0, as an orderly stop
    /// does.
    static func stop(_ servers: [Server]) throws {
        for server in servers { kill(server.process, SIGTERM) }
        for server in servers { try server.waitForEnd() }
    }

    func stop() throws {
        try Self.stop([self])
    }

    /// Ends the server at once, unless it has a profile to write.
    func crash() {
        kill(process, recordsProfile ? SIGTERM : SIGKILL)
        var status: Int32 = 0
        running = unsafe bench_reap(process, 5_000, &status) == 0
    }

    private func waitForEnd() throws {
        var status: Int32 = 0
        guard unsafe bench_reap(process, Self.stopMillisecondsMax, &status) == 1 else {
            throw BenchError("\(name) did not stop within 10 s of SIGTERM:\n\(logTail)")
        }
        running = false
        guard status == 0 else {
            throw BenchError("\(name) ended with wait status \(status):\n\(logTail)")
        }
    }

    /// A connection to the admin port of a node.
    var admin: Control {
        get throws {
            // A node that was given its port was not waited for.
            if adminPort == nil, let adminMarker {
                adminPort = contents(of: log.path).number(after: adminMarker).flatMap(UInt16.init)
            }
            guard let adminPort else { throw BenchError("\(name) has no admin port") }
            return Control(port: adminPort)
        }
    }

    func residentBytes() throws -> Int {
        try bench_load.residentBytes(of: process)
    }

    func peakResidentBytes() throws -> Int {
        try bench_load.residentBytes(of: process, atPeak: true)
    }

    /// Stops the server, and returns what it has written to disks since its start.
    func stopCountingWrittenBytes() throws -> Int {
        var (before, after) = (rusage(), rusage())
        unsafe getrusage(RUSAGE_CHILDREN.rawValue, &before)
        try stop()
        unsafe getrusage(RUSAGE_CHILDREN.rawValue, &after)
        return (after.ru_oublock - before.ru_oublock) * 512
    }

    /// Returns when a node has all its writes in its store, and at once if it has no store.
    func waitUntilStored() throws {
        let (admin, start) = (try admin, now())
        while try Gauge.sum(of: "discovery_store_unsaved", admin) > 0 {
            guard now() - start < 120_000_000_000 else { throw BenchError("the store is behind") }
            // A question costs the node as much as dozens of requests.
            usleep(10_000)
        }
    }

    /// CPU time used so far, in nanoseconds.
    func cpuNanoseconds() -> Int64 {
        bench_cpu_nanoseconds(process)
    }

    /// The CPU time for `work`. The kernel adds a thread's time to its process only when that
    /// thread pauses, so the server gets a rest before each reading.
    func spending(_ work: () throws -> Void) rethrows -> Double {
        usleep(2_000)
        let before = cpuNanoseconds()
        try work()
        usleep(2_000)
        return Double(cpuNanoseconds() - before)
    }
}

extension [Server] {
    var cpuNanoseconds: Int64 { reduce(0) { $0 + $1.cpuNanoseconds() } }
}

/// How the two kinds of server are started.
struct Launcher {
    var options: Options
    let cores = Cores()

    /// Where a node keeps its records. A node on port 0 has no default store, so it is given one.
    enum Store {
        case new
        case kept(TemporaryFolder)
        case absent

        func folder() throws -> TemporaryFolder? {
            switch self {
            case .new: try TemporaryFolder()
            case .kept(let folder): folder
            case .absent: nil
            }
        }
    }

    /// A node of the one zone; without `seeds` it has nobody to join. `shared`: one of a cluster's,
    /// which have a core each if there are so many, else all of them the same. `port`: where it
    /// is to listen; then the caller waits for that.
    func node(
        loops: Int = 1, counter: TemporaryFile? = nil, host: String = "bench",
        seeds: [UInt16] = [], shared: Bool = false, settings: String = "", port: UInt16? = nil,
        store: Store = .new
    ) throws -> Server {
        let engine = options.engine.map { "httpServer.engine = \"\($0.rawValue)\"" } ?? ""
        let configuration = try TemporaryFile(
            Array(
                """
                enableprotect = false
                \(engine)

                [env]
                region = "sh"
                zone = "sh001"
                host = "bench"
                DeployEnv = "dev"

                \(settings)
                """.utf8))
        let coreCount =
            shared && cores.fit(servers: Cluster.nodeCount) ? Cluster.nodeCount : loops
        cores.pinGenerator(besides: coreCount)
        let folder = try store.folder()
        let node = try Server(
            Server.Launch(
                name: "the node",
                arguments: [
                    options.server, "serve", "--config", configuration.path,
                    "--listen", "127.0.0.1:\(port ?? 0)", "--admin", "127.0.0.1:0",
                    "--loops", "\(loops)", "--store", folder?.path ?? "none",
                    "--zone", "sh001", "--env", "dev", "--host", host,
                ] + seeds.flatMap { ["--node", "127.0.0.1:\($0)"] },
                files: [configuration], cores: cores.forServer(coreCount),
                portMarker: "listening on 127.0.0.1:", port: port,
                adminMarker: "admin on 127.0.0.1:", waits: port == nil,
                preload: counter.map { (options.callCount, $0.path) },
                recordsProfile: options.isTraining))
        node.store = folder
        return node
    }

    private static let nginxProgram = "/usr/sbin/nginx"
    static var hasNginx: Bool { unsafe access(nginxProgram, X_OK) == 0 }

    /// The second yardstick: nginx, which answers `body` to everything by itself.
    func nginx(body: [UInt8]) throws -> Server {
        let text = String(decoding: body, as: UTF8.self)
        guard !text.contains("'"), !text.contains("$"), !text.contains("\\") else {
            throw BenchError("nginx would not send this body as it is")
        }
        return try nginx(location: "return 200 '\(text)';")
    }

    /// nginx as a proxy that keeps a connection to `node` for each connection of the generator.
    func nginx(proxying node: Server) throws -> Server {
        try nginx(
            location: """
                proxy_pass http://node; proxy_http_version 1.1; proxy_set_header Connection "";
                proxy_max_temp_file_size 0;
                """,
            upstream: """
                upstream node {
                    server 127.0.0.1:\(node.port);
                    keepalive \(options.connections); keepalive_requests 1000000000;
                }
                """)
    }

    private func nginx(location: String, upstream: String = "") throws -> Server {
        let port = try Connections.freePort()
        let identity = try TemporaryFile()
        // Requests have small bodies, so nginx writes nothing there.
        let kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        let folders = kinds.map { "\(identity.path).\($0)" }
        let settings = zip(kinds, folders).map { "\($0)_temp_path \($1);" }
        let configuration = try TemporaryFile(
            Array(
                """
                daemon off; master_process off; pid \(identity.path); error_log stderr;
                events { worker_connections 16384; }
                http {
                    \(settings.joined(separator: " "))
                    access_log off; keepalive_requests 1000000000;
                    default_type "application/json; charset=utf-8";
                    \(upstream)
                    server {
                        listen 127.0.0.1:\(port) backlog=4096;
                        location / { \(location) }
                    }
                }

                """.utf8))
        cores.pinGenerator(besides: 1)
        return try Server(
            Server.Launch(
                name: "nginx",
                arguments: [Self.nginxProgram, "-e", "stderr", "-c", configuration.path],
                files: [configuration, identity], folders: folders, cores: cores.forServer(1),
                port: port))
    }

    /// The yardstick, answering `body` to everything. `waste`: a handicap, in percent of its time.
    func baseline(
        body: [UInt8], hold: Bool = false, waste: Int = 0, counter: TemporaryFile? = nil
    ) throws -> Server {
        let file = try TemporaryFile(body)
        cores.pinGenerator(besides: 1)
        return try Server(
            Server.Launch(
                name: "the baseline",
                arguments: [
                    options.baseline, "--port", "0", "--body-file", file.path, "--waste",
                    "\(waste)",
                ] + (hold ? ["--hold"] : []),
                files: [file], cores: cores.forServer(1), portMarker: "listening ",
                preload: counter.map { (options.callCount, $0.path) }))
    }
}
