import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery watch` says when its file is not what the registry has.
    @Suite(.serialized) struct StaleFileTests {
        private let node: NodeProcess
        private let folder: TemporaryFolder

        init() throws {
            (node, folder) = (try NodeProcess(), try TemporaryFolder())
            try folder.write("in", "{{each demo.app}}\n{{host}}:{{port}}\n{{end}}")
            #expect(try node.register("a", [("addrs", "http://10.0.0.2")]).code == 0)
        }

        private func watch(_ more: String...) throws -> ChildProcess {
            let files = ["--template", folder.path(of: "in"), "--output", folder.path(of: "out")]
            let child = try Command.start(
                ["watch", "demo.app", "--pause", "0ms"] + Command.place + files + more,
                node)
            #expect(eventually { folder.text("out") == "10.0.0.2:80" })
            return child
        }

        @Test func `an instance that cannot be written is named`() throws {
            let watch = try watch()
            #expect(try node.register("a", [("addrs", "http://10.0.0.2:99999")]).code == 0)
            #expect(eventually { folder.text("out") == "127.0.0.1:1" })
            #expect(eventually { watch.errors.text.contains("address with host and port: a\n") })
        }

        @Test func `an app that the template cannot use holds up no other`() throws {
            let parts = ["demo.app", "cart"].map { "{{each \($0)}}\n{{version}}\n{{end}}" }
            try folder.write("in", parts.joined(separator: "\n"))
            func deploy(_ app: String, _ version: String) throws {
                let fields = [("appid", app), ("version", version), ("addrs", "http://10.0.0.2")]
                #expect(try node.register("a", fields).code == 0)
            }
            for app in ["demo.app", "cart"] { try deploy(app, "7") }
            let files = ["--template", folder.path(of: "in"), "--output", folder.path(of: "out")]
            let watch = try Command.start(
                ["watch", "demo.app", "cart"] + Command.place + files, node)
            #expect(eventually { folder.text("out") == "7\n7" })
            try deploy("cart", "")
            #expect(eventually { watch.errors.text.contains("cart a: {{version}} is empty") })
            try deploy("demo.app", "2")
            #expect(eventually { folder.text("out") == "2\n1" })
        }

        @Test func `SIGHUP reads the template again, and keeps a good one`() throws {
            let watch = try watch()
            try folder.write("in", "{{each demo.app}}\n{{hostname}}\n{{end}}")
            watch.send(SIGHUP)
            #expect(eventually { folder.text("out") == "a" })
            try folder.write("in", "")
            watch.send(SIGHUP)
            #expect(eventually { watch.errors.text.contains("the template stays as it was") })
            #expect(try node.register("b", [("addrs", "http://10.0.0.3")]).code == 0)
            #expect(eventually { folder.text("out") == "a\nb" })
        }

        @Test func `an app that a restarted node does not know leaves after half a minute`() throws
        {
            let port = try ReservedPort()
            let (settings, flags) = ("[polls]\nhold_seconds = 1", ["--listen", port.address])
            var other = try NodeProcess(settings, flags: flags)
            #expect(try other.register("a", [("addrs", "http://10.0.0.2")]).code == 0)
            let watch = try watch("--server", port.address)
            _ = other.stop()
            other = try NodeProcess(settings, flags: flags)
            let time = seconds {
                #expect(eventually(within: 100) { folder.text("out") == "127.0.0.1:1" })
            }
            #expect(time > 25, "providers need the time to register again")
            #expect(watch.errors.text.contains("has no usable instance"))
            withExtendedLifetime(other) {}
        }

        @Test func `a zone without a usable instance gives way to the others`() throws {
            #expect(try node.register("a", [("addrs", "grpc://10.0.0.1:1")]).code == 0)
            #expect(
                try node.register("b", [("addrs", "http://10.0.0.2"), ("zone", "z")]).code == 0)
            let watch = try watch()
            #expect(eventually { watch.errors.text.contains("left out") })
        }

        @Test func `a command that hangs is reported`() throws {
            let flag = folder.path(of: "in")
            let watch = try watch("--exec", "while [ -e \(flag) ]; do sleep 0.2; done")
            #expect(eventually(within: 15) { watch.errors.text.contains("still runs after") })
            try folder.remove("in")
        }
    }
}
