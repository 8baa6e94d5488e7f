import Foundation
import Synchronization
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery run`: a program that knows nothing of the registry. Here it is another node.
    @Suite(.serialized) struct RunCommandTests {
        private final class Program {
            let port: ReservedPort
            let child: ChildProcess

            init(_ node: NodeProcess, grace: Int = 5000) throws {
                port = try ReservedPort()
                child = try Command.start(Self.words(port, grace), node)
            }

            static func words(_ port: ReservedPort, _ grace: Int) throws -> [String] {
                [
                    "run", "demo.app", "me", "--addr",
                    "http://\(port.address)", "--meta", "a=b", "--grace", "\(grace)ms",
                ] + Command.place + [
                    // It is not to join the registry.
                    "--", "/usr/bin/env", "-u", "DISCOVERY_NODES", try ChildProcess.discovery(),
                    "serve", "--listen", port.address, "--admin", "", "--zone", "z", "--env", "e",
                    "--host", "h", "--store", "none",
                ]
            }

            /// The program takes requests, and has not heard of any end.
            func expectServing() throws {
                let reply = try HTTPClient(port: port.number).exchange(
                    HTTPRequest.get("/discovery/nodes"))
                #expect(reply.status == 200)
                #expect(!child.errors.text.contains("stopping"))
            }

            /// The program's own process.
            func process() throws -> pid_t {
                let path = "/proc/\(child.id)/task/\(child.id)/children"
                let text = try String(contentsOfFile: path, encoding: .utf8)
                guard let id = pid_t(text.trimmingCharacters(in: .whitespaces)) else {
                    throw Failure("no program: \(text)")
                }
                return id
            }
        }

        private func statuses(_ node: NodeProcess) throws -> [Int] {
            let reply = try node.get(NodeProcess.fetch("demo.app"))
            if try reply.code == -404 { return [] }
            return try reply.json["data"]["instances"]["sh001"].list.map {
                try $0["status"].int
            }
        }

        @Test func `whoever starts a second program of the same name is told`() throws {
            let node = try NodeProcess()
            #expect(try node.register("me", [("addrs", "http://10.0.0.9:80")]).code == 0)
            let program = try Program(node)
            let warning = "this program replaces me at http://10.0.0.9:80"
            #expect(eventually { program.child.errors.text.contains(warning) })
            program.child.send(SIGTERM)
            #expect(program.child.waitForEnd(within: 20) == .exited(0))
        }

        @Test func `it is registered once it listens, and leaves in order`() throws {
            let node = try NodeProcess()
            let program = try Program(node)
            #expect(try eventually { try node.hostnames() == ["me"] })
            let reply = try node.get(NodeProcess.fetch("demo.app")).text
            #expect(reply.contains(#""addrs":["http://\#(program.port.address)"]"#))
            #expect(reply.contains(#""metadata":{"a":"b","discovery.run":"#))
            program.child.send(SIGTERM)
            #expect(try eventually { try statuses(node) == [2] })
            // The program serves while consumers leave it.
            try program.expectServing()
            #expect(try eventually(within: 20) { try statuses(node) == [] })
            #expect(program.child.waitForEnd(within: 20) == .exited(0))
            #expect(program.child.errors.text.contains("stopping signal=SIGTERM"))
        }

        @Test func `a second signal ends the grace period`() throws {
            let node = try NodeProcess()
            let program = try Program(node, grace: 600_000)
            #expect(try eventually { try node.hostnames() == ["me"] })
            program.child.send(SIGINT)
            #expect(try eventually { try statuses(node) == [2] })
            try program.expectServing()
            program.child.send(SIGTERM)
            #expect(program.child.waitForEnd(within: 10) == .exited(0))
            #expect(try node.hostnames() == [])
        }

        @Test func `a registry that hangs does not keep the program from ending`() throws {
            let node = try NodeProcess()
            let program = try Program(node, grace: 600_000)
            #expect(try eventually { try node.hostnames() == ["me"] })
            try node.pause()
            program.child.send(SIGTERM)
            // Not the ten minutes of the grace period: nobody has heard of it.
            #expect(program.child.waitForEnd(within: 30) == .exited(0))
            node.child.send(SIGCONT)
        }

        @Test(arguments: [SIGHUP, SIGUSR1, SIGUSR2, SIGQUIT, SIGINT])
        func `a signal is passed on`(_ signal: Int32) throws {
            let node = try NodeProcess()
            let child = try Command.start(
                Self.trapping(signal, "exit 9"), node)
            #expect(eventually { child.output.text == "up\n" })
            child.send(signal)
            #expect(child.waitForEnd(within: 10) == .exited(9))
        }

        /// A program that is never registered, for its port is closed.
        /// The program goes on for $n times 50 ms.
        private static func trapping(_ signal: Int32, _ action: String) -> [String] {
            ["run", "demo.app", "--addr", "http://127.0.0.1:1"]
                + Command.place + [
                    "--", "/bin/bash", "-c",
                    "trap '\(action)' \(signal); n=1000; echo up; "
                        + "while ((n-- > 0)); do sleep 0.05; done; exit 7",
                ]
        }

        /// The program notes when it hears of its end; the registry has heard before.
        @Test func `it is cancelled before the program hears of its end`() throws {
            let node = try BilibiliPeer()
            let folder = try TemporaryFolder()
            let seen = Mutex<[String]>([])
            let flag = folder.path(of: "flag")
            node.answer { request in
                if request.path.contains("infra.discovery") { return nil }
                let isStopped = FileManager.default.fileExists(atPath: flag)
                seen.withLock { $0.append("\(request.route) \(isStopped)") }
                return nil
            }
            let child = try Command.start(
                [
                    "run", "demo.app", "me", "--addr",
                    "http://\(node.address)", "--grace", "50ms", "--server", node.address,
                    "--shared-port",
                ] + Command.place + [
                    "--", "/bin/bash", "-c",
                    "trap 'touch \(flag); exit 3' TERM; echo up; "
                        + "for i in {1..1000}; do sleep 0.05; done",
                ])
            #expect(eventually { child.output.text == "up\n" })
            #expect(eventually { seen.withLock { $0 } == ["fetch false", "register false"] })
            child.send(SIGTERM)
            #expect(child.waitForEnd(within: 20) == .exited(3))
            #expect(
                seen.withLock { $0 }
                    == ["fetch", "register", "renew", "set", "renew", "cancel"].map {
                        "\($0) false"
                    })
        }

        /// The system tells only the leader of the session, which is not the program.
        @Test func `a terminal that hangs up reaches the program`() throws {
            let node = try NodeProcess()
            let terminal = try startInTerminal(Self.trapping(SIGHUP, "exit 9"), node)
            #expect(eventually { terminal.child.output.text == "up\n" })
            terminal.hangUp()
            #expect(terminal.child.waitForEnd(within: 20) == .exited(9))
        }

        private func startInTerminal(_ words: [String], _ node: NodeProcess) throws -> Terminal {
            try Terminal(
                try ChildProcess.discovery(), words,
                environment: [
                    "PATH": "/usr/bin:/bin", "DISCOVERY_NODES": "127.0.0.1:\(node.port)",
                ])
        }

        @Test(arguments: zip(["c", "\\"], [SIGINT, SIGQUIT]))
        func `a key of the terminal reaches the program once`(
            _ key: String, _ signal: Int32
        ) throws {
            let node = try NodeProcess()
            let terminal = try startInTerminal(Self.trapping(signal, "echo trapped; n=10"), node)
            let child = terminal.child
            #expect(eventually { child.output.text == "up\n" })
            try terminal.pressControl(key)
            #expect(child.waitForEnd(within: 20) == .exited(7))
            #expect(child.output.text == "up\ntrapped\n")
        }

        @Test func `Ctrl-C cancels at once, while the program ends by itself`() throws {
            let node = try NodeProcess()
            let port = try ReservedPort()
            // A grace period would be seen by the status.
            let terminal = try startInTerminal(try Program.words(port, 600_000), node)
            #expect(try eventually { try node.hostnames() == ["me"] })
            try terminal.pressControl("c")
            #expect(terminal.child.waitForEnd(within: 20) == .exited(0))
            #expect(try node.hostnames() == [])
            #expect(terminal.child.errors.text.contains("stopping signal=SIGINT"))
        }

        @Test func `a program that crashes is cancelled at once, and its code passed on`() throws {
            let node = try NodeProcess()
            let program = try Program(node, grace: 600_000)
            #expect(try eventually { try node.hostnames() == ["me"] })
            kill(try program.process(), SIGKILL)
            #expect(program.child.waitForEnd(within: 20) == .exited(137))
            #expect(try node.hostnames() == [])
        }

        @Test func `the program does not outlive a run that is killed`() throws {
            let node = try NodeProcess()
            let program = try Program(node)
            #expect(try eventually { try node.hostnames() == ["me"] })
            program.child.send(SIGKILL)
            #expect(eventually { program.child.errors.text.contains("stopping signal=SIGTERM") })
        }

        @Test func `a program that never listens is never registered`() throws {
            let node = try NodeProcess()
            let port = try ReservedPort()
            let ended = try Command.run(
                ["run", "demo.app", "--addr", "http://\(port.address)"]
                    + Command.place + ["--", "/bin/sh", "-c", "sleep 0.5; exit 7"],
                node)
            #expect(ended.code == 7)
            #expect(try node.metric("discovery_writes_total", ["kind": "register"]) == 0)
        }

        @Test func `what cannot be started, or reached, is said`() throws {
            let words = ["run", "a", "--addr", "http://127.0.0.1:1"]
            let none = try Command.run(
                words + Command.place + ["--", "/no/such/program"])
            #expect(none.code == 4)
            #expect(
                none.errors
                    == "/no/such/program: cannot be started: No such file or directory\n")
            #expect(
                try Command.run(words + Command.place).code == 64)
            let odd = try Command.run(
                ["run", "a", "--addr", "h"] + Command.place
                    + ["--", "true"])
            #expect(
                odd.errors
                    == "--addr is \"h\"; it must be an address like \"http://10.0.0.1:8080\"\n")
        }
    }
}
