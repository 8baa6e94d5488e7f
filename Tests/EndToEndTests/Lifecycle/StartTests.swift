import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Starts that cannot succeed say why, and the commands around the start.
    @Suite(.serialized) struct StartTests {
        private func run(
            _ words: [String], environment: [String: String] = [:]
        ) throws -> ChildProcess {
            let child = try ChildProcess(
                ChildProcess.discovery(), words, environment: environment)
            guard child.waitForEnd(within: 10) != .none else {
                throw Failure("it still runs: \(words)")
            }
            return child
        }

        private static let identity = ["--zone", "sh001", "--env", "dev", "--host", "n"]

        /// A node says by this that it serves, that it still works, and that it stops.
        @Test func `systemd is told how the node is doing`() throws {
            let folder = try TemporaryFolder()
            let path = folder.path(of: "notify")
            let manager = try DatagramSocket(path: path)
            let child = try ChildProcess(
                ChildProcess.discovery(),
                ["serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"] + Self.identity,
                environment: ["NOTIFY_SOCKET": path, "WATCHDOG_USEC": "30000000"])
            #expect(manager.receive() == "READY=1\nSTATUS=serving")
            for _ in 0..<2 { #expect(manager.receive() == "WATCHDOG=1") }
            child.send(SIGTERM)
            var last = manager.receive()
            while last == "WATCHDOG=1" { last = manager.receive() }
            #expect(last == "STOPPING=1\nSTATUS=stopping")
            #expect(child.waitForEnd(within: 10) == .exited(0))
        }

        @Test func `the watchdog's signal ends the node, with a backtrace of each thread`() throws {
            // A program with Swift's shared libraries has their handler, unless that is turned off.
            let node = try NodeProcess(launcher: ["/usr/bin/env", "SWIFT_BACKTRACE=enable=no"])
            node.child.send(SIGABRT)
            #expect(node.child.waitForEnd(within: 10) == .killed(signal: SIGABRT))
            #expect(eventually { node.child.errors.text.contains(/thread loop-0:\n.*\[0x/) })
        }

        @Test func `systemd is asked for the time of the first sync, and gets signs as it wants`()
            throws
        {
            let (folder, seed) = (try TemporaryFolder(), try ReservedPort())
            let manager = try DatagramSocket(path: folder.path(of: "notify"))
            try folder.write("toml", "nodes = [\"\(seed.address)\"]\n[cluster]\njoin_seconds = 300")
            let child = try ChildProcess(
                ChildProcess.discovery(),
                [
                    "serve", "--listen", "127.0.0.1:0", "--admin", "", "--config",
                    folder.path(of: "toml"),
                ]
                    + Self.identity,
                environment: ["NOTIFY_SOCKET": folder.path(of: "notify"), "WATCHDOG_USEC": "60000"])
            #expect(manager.receive() == "EXTEND_TIMEOUT_USEC=630000000")
            #expect(manager.receive().hasPrefix("READY=1"))
            let time = seconds { for _ in 0..<20 { #expect(manager.receive() == "WATCHDOG=1") } }
            #expect(time < 15, "one a second would take 20 s")
            withExtendedLifetime(child) {}
        }

        private func withFile(_ text: String, _ action: (String) throws -> Void) throws {
            let folder = try TemporaryFolder()
            try folder.write("discovery.toml", text)
            try action(folder.path(of: "discovery.toml"))
        }

        @Test(arguments: [1, 2])
        func `a taken port is named`(_ loops: Int) throws {
            let node = try NodeProcess(loops: loops)
            let free = "127.0.0.1:0"
            let taken = "127.0.0.1:\(node.port)"
            for (listen, admin, port) in [
                (taken, free, node.port), (free, "127.0.0.1:\(node.adminPort)", node.adminPort),
            ] {
                let child = try run(
                    ["serve", "--listen", listen, "--admin", admin, "--loops", "\(loops)"]
                        + Self.identity)
                #expect(child.ending == .exited(1))
                #expect(
                    child.errors.text.contains(
                        "cannot listen on 127.0.0.1 port \(port): Address already in use"))
                #expect(!child.errors.text.contains("listening on"))
            }
        }

        @Test(arguments: ["serve", "check-config"])
        func `every mistake of a configuration is named`(_ command: String) throws {
            let text = """
                nodes = "10.0.0.1:7171"
                [registry]
                lease_seconds = 0
                lease_secnds = 90
                [polls]
                hold_seconds = 39
                [env]
                zone = "sh 001"
                DeployEnv = "dev"
                """
            try withFile(text) { file in
                let child = try run(
                    command == "serve" ? ["serve", "--config", file] : ["check-config", file])
                #expect(child.ending == .exited(1))
                let lines = child.errors.lines
                for (key, words) in [
                    ("nodes", "it must be a list"),
                    ("registry.lease_seconds", "is 0; it must be a whole number from 1 to 3600"),
                    ("registry.lease_secnds", "did you mean registry.lease_seconds?"),
                    ("polls.hold_seconds", "is 39"), ("env.zone", "without spaces"),
                ] {
                    #expect(
                        lines.contains { $0.hasPrefix("\(file): \(key)") && $0.contains(words) },
                        "\(key): \(child.errors.text)")
                }
                #expect(lines.count == 5)
                #expect(child.output.text == "")
            }
        }

        @Test func `what is no configuration is refused`() throws {
            let missing = try run(["serve", "--config", "no-such-file.toml"])
            #expect(missing.ending == .exited(1))
            #expect(missing.errors.text.contains("no-such-file.toml: cannot be read"))
            let nameless = try run(["serve", "--admin", "", "--zone", "sh001"])
            #expect(nameless.ending == .exited(1))
            #expect(
                nameless.errors.text
                    == "env.DeployEnv is required; set it with DEPLOY_ENV or --env, or in the "
                    + "configuration file\n")
            for words in [
                ["serve", "--loops", "many"], ["serve", "--no-such-flag"], ["nonsense"],
            ] {
                #expect(try run(words).ending == .exited(64))
            }
            let loops = try run(["serve", "--loops", "65"] + Self.identity)
            #expect(loops.ending == .exited(1))
            #expect(loops.errors.text.contains("--loops is 65"))
        }

        @Test func `without any setting a node to try starts, on its own`() throws {
            let node = try NodeProcess(identity: [])
            #expect(
                eventually {
                    node.child.errors.text.contains("NOTICE no settings are given: this is a")
                })
            #expect(try node.register("h", [("zone", "local")]).code == 0)
            let entry = try node.get("/discovery/nodes").json["data"][0]
            #expect(try entry["zone"].string == "local")
        }

        /// Defect: SIGHUP ended a node without a word to the others.
        @Test func `SIGHUP makes a node read its settings again`() throws {
            let node = try NodeProcess("[limits]\nbody_bytes_max = 2000\n")
            let large = [("metadata", "{\"a\":\"\(String(repeating: "x", count: 3_000))\"}")]
            let register = HTTPRequest.post("/discovery/register", Form.register("h", large))
            #expect(try node.connect().exchange(register).status == 413)
            try node.change(settings: "[limits]\nbody_bytes_max = 9000\n")
            node.child.send(SIGHUP)
            let note = node.child.errors.wait(within: 10) { lines in
                lines.first { $0.contains("in effect now: limits.body_bytes_max") }
            }
            #expect(note != nil)
            #expect(try eventually { try node.connect().exchange(register).status == 200 })
            #expect(try node.hostnames() == ["h"])
        }

        @Test func `discovery reload says what has changed, and what is wrong`() throws {
            let node = try NodeProcess("[cluster]\ntoken = \"0123456789abcdef\"\n")
            func reload() throws -> (code: Int32, text: String) {
                let ended = try Command.run(
                    ["reload", "--admin", "127.0.0.1:\(node.adminPort)"])
                return (ended.code, ended.output + ended.errors)
            }
            func asNode(_ token: String) throws -> Int {
                try node.post(
                    "/discovery/renew", Form.key("x", [("replication", "true")]),
                    ["Discovery-Token: \(token)"]
                ).code
            }
            #expect(try reload() == (0, "no setting has changed\n"))
            #expect(try asNode("0123456789abcdef") == -404)
            try node.change(
                settings:
                    "[cluster]\ntoken = \"fedcba9876543210\"\n[registry]\nlease_seconds = 60\n")
            let (code, text) = try reload()
            #expect(code == 0)
            #expect(
                text == "in effect now: cluster.token\n"
                    + "in effect after a restart: registry.lease_seconds\n")
            #expect(try eventually { try asNode("fedcba9876543210") == -404 })
            #expect(try asNode("0123456789abcdef") == -403)
            try node.change(settings: "[registry]\nlease = 60\n")
            let wrong = try reload()
            #expect(wrong.code == 4 && wrong.text.contains("registry.lease"))
            #expect(try node.metric("discovery_reload_problem") == 1)
        }

        @Test func `discovery reload goes on after a failure, and names each node`() throws {
            let dead = try ReservedPort()
            let (wrong, right) = (try NodeProcess("[limits]\n"), try NodeProcess("[limits]\n"))
            try wrong.change(settings: "[registry]\nlease = 60\n")
            try right.change(settings: "[limits]\nbody_bytes_max = 9000\n")
            let admins = [dead.address] + [wrong, right].map { "127.0.0.1:\($0.adminPort)" }
            let ended = try Command.run(["reload", "--admin", admins.joined(separator: ",")])
            #expect(ended.code == 3)
            #expect(ended.output == "\(admins[2]): in effect now: limits.body_bytes_max\n")
            let errors = ended.errors.split(separator: "\n")
            #expect(errors.contains { $0.contains("\(admins[0]): cannot connect") })
            #expect(errors.contains { $0.contains("\(admins[1]): ") && $0.contains("lease") })
            withExtendedLifetime(dead) {}
        }

        @Test func `the version and a good configuration are shown`() throws {
            let version = try run(["--version"])
            #expect(version.ending == .exited(0))
            #expect(version.output.text == "discovery 2.0.0\n")
            #expect(version.errors.text == "")
            try withFile("[env]\nzone = \"sh001\"\nDeployEnv = \"dev\"\n") { file in
                let check = try run(
                    ["check-config", file], environment: ["REGION": "sh", "HOSTNAME": "n1"])
                #expect(check.ending == .exited(0))
                #expect(check.output.lines.contains { $0.contains("lease_seconds = 90") })
                #expect(check.output.lines.contains { $0.contains("region = \"sh\"") })
                #expect(check.output.lines.last == "ok")
                #expect(check.errors.text == "")
            }
        }

        @Test func `logs are JSON where they are asked for`() throws {
            let node = try NodeProcess("[log]\nformat = \"json\"\nlevel = \"debug\"\n")
            #expect(try node.register("a\"b").code == 0)
            let line = node.child.errors.wait(within: 10) { lines in
                lines.first { $0.contains("instance registered") }
            }
            let event = try JSON(Array(try #require(line).utf8))
            #expect(try event["level"].string == "debug")
            #expect(try event["fields"]["hostname"].string == "a\"b")
        }
    }
}
