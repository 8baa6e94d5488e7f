import Foundation
import TestSupport

/// A running node: the real program, serving on ports that the system chose.
final class NodeProcess {
    let child: ChildProcess
    /// 0 until it listens.
    private(set) var port: UInt16 = 0
    /// 0 for a node without admin pages.
    private(set) var adminPort: UInt16 = 0
    private let folder: TemporaryFolder?
    /// nil unless the test runs over TLS; see `AlsoOverTLS`.
    private let certificate: TestCertificate?
    private let isForwarded = AlsoThroughForwarder.isOn
    private var forwarder: ForwarderProcess?
    private var admin: HTTPClient?
    private var client: HTTPClient?

    static let zone = "sh001"
    static let env = "dev"
    static let host = "node1"

    static let identity = ["--zone", zone, "--env", env, "--host", host]

    /// `settings` is the TOML of a configuration file; `files` limits how many files it may open.
    /// `waits`: until it listens. `launcher`: a command that becomes the program behind it.
    init(
        _ settings: String = "", flags: [String] = [], identity: [String] = identity,
        admin: String = "127.0.0.1:0", loops: Int = 1, files: Int? = nil, waits: Bool = true,
        program: String? = nil, launcher: [String] = []
    ) throws {
        var words = [
            "serve", "--listen", "127.0.0.1:0", "--admin", admin, "--loops", "\(loops)",
        ]
        words += identity
        certificate = AlsoOverTLS.isOn ? try TestCertificate("node") : nil
        let settings = Self.withEngine(settings) + (certificate.map { "\n" + $0.settings } ?? "")
        // A node has only the store that its test names.
        let namesStore = flags.contains("--store") || settings.contains(/\[store\]|store\.folder/)
        if !namesStore { words += ["--store", "none"] }
        folder = settings.isEmpty ? nil : try TemporaryFolder()
        if let folder {
            try folder.write("discovery.toml", settings)
            words += ["--config", folder.path(of: "discovery.toml")]
        }
        let limit = files.map { ["/bin/sh", "-c", "ulimit -n \($0); exec \"$0\" \"$@\""] } ?? []
        let command = try launcher + limit + [program ?? ChildProcess.discovery()] + words + flags
        child = try ChildProcess(command[0], Array(command.dropFirst()))
        if !admin.isEmpty { adminPort = Self.port("admin on", child) ?? 0 }
        if waits { try waitUntilListening() }
    }

    /// The settings with the engine of the present test; see `BothEngines`.
    private static func withEngine(_ settings: String) -> String {
        guard BothEngines.isDirect else { return settings }
        let (table, line) = ("[httpServer]\n", "engine = \"direct\"\n")
        return settings.contains(table)
            ? settings.replacing(table, with: table + line) : "httpServer.\(line)\(settings)"
    }

    /// Writes another configuration file, which the node has not read yet.
    func change(settings: String) throws {
        try folder?.write("discovery.toml", Self.withEngine(settings))
    }

    /// Makes the node read these settings. Returns what `discovery reload` would print.
    func reload(_ settings: String) throws -> String {
        try change(settings: settings)
        return try HTTPClient(port: adminPort).exchange(HTTPRequest.post("/reload", "")).text
    }

    func waitUntilListening() throws {
        guard let port = Self.port("listening on", child) else {
            throw Failure("the node does not listen:\n\(child.errors.text)")
        }
        self.port = port
        if isForwarded { forwarder = try ForwarderProcess(to: ["127.0.0.1:\(port)"]) }
    }

    /// The port at the end of the address that a log line names behind the message.
    static func port(_ message: String, _ child: ChildProcess) -> UInt16? {
        child.errors.wait(within: 20) { lines in
            for line in lines {
                guard let place = line.firstRange(of: "\(message) ") else { continue }
                let port = line[place.upperBound...].drop { $0 != ":" }.dropFirst()
                return UInt16(port.prefix { $0.isNumber })
            }
            return nil
        }
    }

    /// The port for TLS; nil if it has none.
    var securePort: UInt16? { Self.port("TLS on", child) }

    // MARK: Talking to it

    func connect(source: UInt8 = 1) throws -> HTTPClient {
        if let certificate { return try connect(trusting: certificate.chain, source: source) }
        return try HTTPClient(port: (source == 1 ? forwarder?.port : nil) ?? port, source: source)
    }

    /// Connects to the port for TLS.
    func connect(
        trusting authority: String, showing own: TestCertificate? = nil, source: UInt8 = 1
    ) throws -> HTTPClient {
        let client = try HTTPClient(port: securePort ?? 0, source: source)
        try client.startTLS(trusting: authority, showing: own)
        return client
    }

    /// Whether a new connection over TLS gets an answer.
    func answers(trusting authority: TestCertificate, showing own: TestCertificate? = nil) -> Bool {
        do {
            let client = try connect(trusting: authority.chain, showing: own)
            return try client.exchange(HTTPRequest.get("/discovery/nodes")).code == 0
        } catch {
            return false
        }
    }

    /// On a connection that is kept for this.
    func get(_ target: String, _ headers: [String] = []) throws -> HTTPReply {
        try exchange(HTTPRequest.get(target, headers))
    }

    func post(_ path: String, _ body: String, _ headers: [String] = []) throws -> HTTPReply {
        try exchange(HTTPRequest.post(path, body, headers))
    }

    private func exchange(_ request: String) throws -> HTTPReply {
        let client = try self.client ?? connect()
        self.client = client
        do {
            return try client.exchange(request)
        } catch {
            self.client = nil
            throw error
        }
    }

    func register(_ host: String, _ changes: [(String, String)] = []) throws -> HTTPReply {
        try post("/discovery/register", Form.register(host, changes))
    }

    /// Registers instances with large and equal metadata, which compresses very well.
    func registerPadded(_ count: Int, app: String = "demo.app") throws {
        let metadata = #"{"pad":"\#(String(repeating: "x", count: 5_000))"}"#
        for index in 0..<count {
            let reply = try register("h\(index)", [("appid", app), ("metadata", metadata)])
            if try reply.code != 0 { throw Failure(reply.text) }
        }
    }

    func adminPage(_ path: String, method: String = "GET") throws -> HTTPReply {
        let client = try admin ?? HTTPClient(port: adminPort)
        admin = client
        do {
            return try client.exchange(
                "\(method) \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n", toHead: method == "HEAD")
        } catch {
            admin = nil
            throw error
        }
    }

    func metrics() throws -> Metrics { try Metrics(try adminPage("/metrics").text) }

    func metric(_ name: String, _ labels: [String: String] = [:]) throws -> Int {
        try metrics().sum(name, labels)
    }

    /// Whether so many polls are held, at some moment within the time.
    func holds(_ count: Int, within seconds: Double = 10) throws -> Bool {
        try eventually(within: seconds) { try metric("discovery_pollers") == count }
    }

    // MARK: Ending it

    /// Stops it until SIGCONT, and returns when it does nothing any more: its threads stop one
    /// after the other, the last of them late on a busy machine.
    func pause() throws {
        child.send(SIGSTOP)
        let tasks = "/proc/\(child.id)/task"
        let hasStopped = try eventually {
            try FileManager.default.contentsOfDirectory(atPath: tasks).allSatisfy { task in
                let text = try String(contentsOfFile: "\(tasks)/\(task)/stat", encoding: .utf8)
                return text.drop { $0 != ")" }.dropFirst(2).first == "T"
            }
        }
        if !hasStopped { throw Failure("it does not stop") }
    }

    func stop(_ signal: Int32 = SIGTERM, within seconds: Double = 10) -> ChildProcess.Ending {
        child.send(signal)
        return child.waitForEnd(within: seconds)
    }
}
