import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Two programs of `discovery run` that have one name, or one port.
    @Suite(.serialized) struct HandoverTests {
        /// The usual program is `forward`, because it listens.
        private func run(
            on port: ReservedPort, _ node: NodeProcess, program: [String]? = nil,
            grace: String = "0ms", name: [String] = ["me"]
        )
            throws -> ChildProcess
        {
            try Command.start(
                ["run", "demo.app"] + name + ["--addr", "http://\(port.address)", "--grace", grace]
                    + ["--lease", "6s"] + Command.place + ["--"]
                    + (program ?? [ChildProcess.discovery(), "forward", "--listen", port.address]),
                node)
        }

        private func end(_ run: ChildProcess) {
            run.send(SIGTERM)
            #expect(run.waitForEnd(within: 20) != .none)
        }

        private func lists(_ port: ReservedPort, _ node: NodeProcess) throws -> Bool {
            try node.get("/discovery/fetch?env=dev&appid=demo.app&status=1").text
                .contains("http://\(port.address)\"")
        }

        @Test func `the old version leaves the registration of the new one alone`() throws {
            let (node, ports) = (try NodeProcess(), [try ReservedPort(), try ReservedPort()])
            let runs = try ports.map { port in
                let run = try run(on: port, node, grace: "1s")
                #expect(try eventually { try lists(port, node) })
                return run
            }
            let latest = try node.latest()
            let time = seconds { end(runs[0]) }
            #expect(time >= 1, "consumers need the grace to leave it")
            #expect(try lists(ports[1], node) && node.latest() == latest)
            end(runs[1])
            #expect(try node.hostnames() == [])
        }

        @Test func `the old version comes back when the new one leaves`() throws {
            let (node, ports) = (try NodeProcess(), [try ReservedPort(), try ReservedPort()])
            let old = try run(on: ports[0], node)
            defer { end(old) }
            #expect(try eventually { try lists(ports[0], node) })
            let new = try run(on: ports[1], node)
            #expect(eventually { old.errors.text.contains("another program has registered") })
            #expect(try lists(ports[1], node))
            end(new)
            #expect(try eventually { try lists(ports[0], node) })
        }

        @Test(arguments: [false, true])
        func `two programs without names are both listed`(startTogether: Bool) throws {
            let (node, ports) = (try NodeProcess(), [try ReservedPort(), try ReservedPort()])
            let runs = try ports.map { port in
                let run = try run(on: port, node, name: [])
                if !startTogether { #expect(try eventually { try lists(port, node) }) }
                return run
            }
            defer { for run in runs { end(run) } }
            #expect(try eventually { try lists(ports[0], node) && lists(ports[1], node) })
            let ends = try node.hostnames().map { $0.split(separator: ":").last.map(String.init) }
            #expect(Set(ends) == Set(ports.map { "\($0.number)" }))
        }

        @Test func `a program without a name replaces its crashed predecessor`() throws {
            let (node, port) = (try NodeProcess(), try ReservedPort())
            let first = try run(on: port, node, name: [])
            #expect(try eventually { try lists(port, node) })
            let name = try #require(try node.hostnames().first)
            end(first)
            #expect(try node.register(name, [("addrs", "http://\(port.address)")]).code == 0)
            let second = try run(on: port, node, name: [])
            defer { end(second) }
            #expect(eventually { second.errors.text.contains("demo.app as \(name)\n") })
            #expect(try node.hostnames() == [name])
        }

        @Test func `a port that another program opens later registers nothing`() throws {
            let (node, port) = (try NodeProcess(), try ReservedPort())
            let run = try run(on: port, node, program: ["sh", "-c", "echo up; exec sleep 60"])
            defer { end(run) }
            #expect(eventually { run.output.text == "up\n" })
            let stranger = try ForwarderProcess(to: [node.clientAddress], listen: port.address)
            #expect(eventually { run.errors.text.contains("is another program's") })
            #expect(try node.hostnames() == [])
            withExtendedLifetime(stranger) {}
        }

        @Test func `the port of a grandchild is the program's`() throws {
            let (node, port) = (try NodeProcess(), try ReservedPort())
            let script = "\"$0\" forward --listen \(port.address) & trap 'kill $!' TERM; wait"
            let run = try run(
                on: port, node, program: ["sh", "-c", script, ChildProcess.discovery()])
            defer { end(run) }
            #expect(try eventually { try lists(port, node) })
        }

        @Test func `a port that another program has opened registers nothing`() throws {
            let (node, port) = (try NodeProcess(), try ReservedPort())
            let old = try run(on: port, node)
            defer { end(old) }
            #expect(try eventually { try lists(port, node) })
            let latest = try node.latest()
            let new = try run(on: port, node, program: ["sleep", "60"])
            #expect(eventually { new.errors.text.contains("is another program's") })
            end(new)
            #expect(try lists(port, node) && node.latest() == latest)
        }
    }
}
