import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What a node and its commands say when records, or the way to them, are lost.
    @Suite struct StoreLossTests {
        private let folder: TemporaryFolder
        private let files = FileManager.default
        private var store: String { folder.path(of: "store") }
        private let permanent = [("metadata", #"{"discovery.lease":"permanent"}"#)]

        init() throws { folder = try TemporaryFolder() }

        private func start(_ settings: String = "") throws -> NodeProcess {
            try NodeProcess("[store]\nfolder = \"\(store)\"\n" + settings)
        }

        private func has(_ node: NodeProcess, _ kind: String) throws -> Bool {
            try node.problems().contains { $0.hasPrefix(kind) }
        }

        @Test(arguments: ["", "/registry.db", "/registry.db-wal", "/lock"])
        func `a store that is deleted under a running node is written again`(name: String) throws {
            let node = try start()
            #expect(try node.register("h1", permanent).code == 0)
            try node.waitUntilSaved()
            try files.removeItem(atPath: store + name)
            #expect(node.stop() == .exited(0))
            let next = try start()
            #expect(try next.hostnames() == ["h1"] && !has(next, "store_lost"))
        }

        @Test func `a store that is replaced under a running node is kept`() throws {
            let node = try start()
            #expect(try node.register("h1", permanent).code == 0)
            try node.waitUntilSaved()
            try files.removeItem(atPath: store + "/registry.db")
            try "other".write(toFile: store + "/registry.db", atomically: false, encoding: .utf8)
            #expect(try node.register("h2", permanent).code == 0)
            try node.waitUntilSaved()
            #expect(node.stop(SIGKILL) != .none)
            #expect(try start().hostnames() == ["h1", "h2"])
            let kept = try String(contentsOfFile: store + "/registry.replaced.db", encoding: .utf8)
            #expect(kept == "other")
        }

        @Test(arguments: [nil, 0, 16_384])
        func `a spoilt store is a problem until a backup is restored`(zeros: Int?) throws {
            let (settings, file) = ("[registry]\nlease_seconds = 1\n", folder.path(of: "backup.db"))
            func backUp(_ node: NodeProcess) throws -> Command.Ended {
                try Command.run(["backup", file, "--admin", "127.0.0.1:\(node.adminPort)"])
            }
            var node = try start(settings)
            #expect(try node.register("h1", permanent).code == 0)
            #expect(try eventually { try backUp(node).code == 0 } && node.stop() == .exited(0))
            try files.removeItem(atPath: store + "/registry.db")
            if let zeros { try Data(count: zeros).write(to: URL(filePath: store + "/registry.db")) }
            for _ in 0..<2 {
                node = try start(settings)
                #expect(try has(node, "store_lost") && backUp(node).code == 3)
                #expect(node.stop() == .exited(0))
            }
            #expect(try Command.run(["restore", file, "--store", store]).code == 0)
            node = try start(settings)
            #expect(try node.hostnames() == ["h1"] && !has(node, "store_lost"))
        }

        @Test(arguments: [false, true])
        func `a log that a crash has spoilt is a problem`(hasEarlierRun: Bool) throws {
            if hasEarlierRun { #expect(try start().stop() == .exited(0)) }
            let node = try start()
            #expect(try node.register("h1", permanent).code == 0)
            try node.waitUntilSaved()
            #expect(node.stop(SIGKILL) != .none)
            try Data(count: 8_192).write(to: URL(filePath: store + "/registry.db-wal"))
            #expect(try has(start(), "store_lost"))
        }

        @Test func `a mistyped limit loses no record`() throws {
            var node = try start()
            let addresses = [("addrs", "tcp://a.invalid:1,tcp://a.invalid:2")]
            for name in ["h1", "h2", "h3"] {
                #expect(try node.register(name, permanent + addresses).code == 0)
            }
            #expect(node.stop() == .exited(0))
            node = try start("[registry]\naddrs_max = 1\n")
            try node.waitUntilSaved()
            #expect(node.stop() == .exited(0))
            #expect(try start().hostnames() == ["h1", "h2", "h3"])
        }

        @Test func `a copy of the same size over a running store loses nothing`() throws {
            let file = URL(filePath: store + "/registry.db")
            #expect(try start().stop() == .exited(0))
            let earlier = try Data(contentsOf: file)
            var node = try start()
            #expect(try node.register("h1", permanent).code == 0 && node.stop() == .exited(0))
            node = try start()
            #expect(try node.register("h2", permanent).code == 0)
            try node.waitUntilSaved()
            try earlier.write(to: file)
            // The times of `cp -p`, which differ from the last write's however fast the test is.
            var times = utimbuf(actime: 2_000, modtime: 1_000)
            #expect(unsafe utime(file.path, &times) == 0)
            #expect(node.stop() == .exited(0))
            #expect(try start().hostnames() == ["h1", "h2"])
        }

        @Test func `a store that is touched stays in its place`() throws {
            let node = try start()
            #expect(try node.register("h1", permanent).code == 0)
            try node.waitUntilSaved()
            var times = utimbuf(actime: 1_000, modtime: 1_000)
            #expect(unsafe utime(store + "/registry.db", &times) == 0)
            #expect(node.stop() == .exited(0))
            #expect(!files.fileExists(atPath: store + "/registry.replaced.db"))
        }

        @Test func `a backup keeps an earlier one with permanent instances that it lacks`() throws {
            func backUp(_ node: NodeProcess) throws -> Command.Ended {
                let admin = "127.0.0.1:\(node.adminPort)"
                return try Command.run(["backup", folder.path(of: "backup.db"), "--admin", admin])
            }
            let first = try NodeProcess()
            #expect(try first.register("h1", permanent).code == 0 && backUp(first).code == 3)
            let empty = try NodeProcess("[registry]\nlease_seconds = 1\n")
            #expect(try eventually { try backUp(empty).errors.contains("which is kept as") })
            #expect(try files.contentsOfDirectory(atPath: folder.path).count == 2)
        }

        @Test func `an audit file that cannot be written is a problem until it can`() throws {
            let file = folder.path(of: "audit.log")
            try files.createDirectory(atPath: file, withIntermediateDirectories: false)
            let node = try NodeProcess("[audit]\nfile = \"\(file)\"\n")
            #expect(try eventually { try has(node, "audit_failing") })
            try files.removeItem(atPath: file)
            #expect(try eventually(within: 20) { try !has(node, "audit_failing") })
            let text = try String(contentsOfFile: file, encoding: .utf8)
            #expect(text.contains("1 lines could not be written"))
        }

        @Test func `an audit file without room keeps only whole lines`() throws {
            let file = folder.path(of: "audit.log")
            let node = try NodeProcess(
                "[audit]\nfile = \"\(file)\"\n",
                launcher: ["/bin/sh", "-c", "trap '' XFSZ; ulimit -f 1; exec \"$0\" \"$@\""])
            #expect(try node.register("h1").code == 0)
            for _ in 0..<5 { try node.drain("h1") }
            #expect(eventually { node.child.errors.text.contains("too large") })
            #expect(node.stop() == .exited(0))
            #expect(try String(contentsOfFile: file, encoding: .utf8).hasSuffix("}\n"))
        }

        @Test(arguments: [("zone", "east"), ("env", "prod")])
        func `services that a rename has stranded are a problem`(kind: String, name: String) throws
        {
            let settings = "[consul]\nenabled = true\n[store]\nfolder = \"\(store)\"\n"
            let former = try NodeProcess(settings)
            try former.agent("service/register", #"{"Name":"web","Port":80}"#)
            #expect(try former.register("native").code == 0)
            #expect(try former.problems().isEmpty && former.stop() == .exited(0))
            var identity = NodeProcess.identity
            let position = try #require(identity.firstIndex(of: "--\(kind)")) + 1
            let old = exchange(&identity[position], with: name)
            #expect(try NodeProcess(settings, identity: identity).stop() == .exited(0))
            let node = try NodeProcess(settings, identity: identity)
            #expect(try node.problems() == ["instances_stranded \(kind) \(old)"])
            let form = "env=dev&zone=sh001&appid=web&hostname=web@127.0.0.1"
            #expect(try node.post("/discovery/cancel", form).code == 0)
            #expect(try node.problems().isEmpty)
        }

        @Test func `a maintenance is a rule, and a problem once a newer service is out`() throws {
            let node = try NodeProcess("[consul]\nenabled = true\n")
            let kind = "maintenance_inherited"
            try node.agent("service/register", #"{"Name":"web","ID":"old","Port":80}"#, source: 2)
            try node.agent("maintenance?enable=true&reason=scale-in", source: 2)
            let row = try Command.run(["rules", "web", "--env", "dev"], node).lines.last ?? ""
            #expect(row.hasPrefix("maintenance of 127.0.0.2") && row.hasSuffix("scale-in"))
            try node.agent("service/register", #"{"Name":"web","ID":"old","Port":80}"#, source: 2)
            #expect(try !has(node, kind))
            try node.agent("service/register", #"{"Name":"web","ID":"new","Port":81}"#, source: 2)
            #expect(try node.problems().contains("\(kind) dev/web"))
            try node.agent("maintenance?enable=false", source: 2)
            #expect(try !has(node, kind) && Command.run(["rules"], node).lines.isEmpty)
        }
    }
}
