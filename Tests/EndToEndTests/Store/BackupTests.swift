import DiscoveryCore
import DiscoveryWire
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryStore
@testable import ProcessSupport

extension SideBySideTests {
    @Suite(.serialized) struct BackupTests {
        private let folder: TemporaryFolder
        /// No character of a name means anything to SQLite.
        private var file: String { folder.path(of: "back up?mode=memory#%41.db") }
        private var store: String { folder.path(of: "store") }

        /// The exit code at a node in its first lease. The file is written all the same.
        private static let mayLackRecords: Int32 = 3

        init() throws { folder = try TemporaryFolder() }

        private func backUp(
            _ node: NodeProcess, to path: String? = nil
        ) throws -> Command.Ended {
            try Command.run(
                ["backup", path ?? file, "--admin", "127.0.0.1:\(node.adminPort)"])
        }

        private func restore(_ path: String? = nil) throws -> Command.Ended {
            try Command.run(["restore", path ?? file, "--store", store])
        }

        @Test func `a backup of a node without a store brings everything back`() throws {
            let source = try NodeProcess()
            for host in ["h1", "h2", "h3"] { #expect(try source.register(host).code == 0) }
            try source.drain("h2")
            #expect(try source.cancel("h3").code == 0)
            let summary = "2 instances, 1 drain, 1 tombstone, 5 events"
            #expect(try backUp(source).lines == ["\(file): \(summary)"])

            let former = try NodeProcess(flags: ["--store", store])
            #expect(try former.register("other").code == 0)
            let early = try restore()
            #expect(early.code == 4 && early.errors.contains("in use by process"))
            #expect(former.stop() == .exited(0))
            #expect(
                try restore().lines == [
                    "restored: \(summary)", "the former store is \(store)/registry.replaced.db",
                ])

            let node = try NodeProcess(flags: ["--store", store])
            #expect(try node.state() == source.state())
            #expect(try node.upHosts == ["h1"] && node.drainedHosts == ["h2"])
            #expect(try node.metric("discovery_tombstones") == 1)
            let why = "/discovery/why?env=dev&appid=demo.app"
            #expect(try node.get(why).text == source.get(why).text)
        }

        /// Each step registers one instance and then cancels the one from 500 steps before. So at
        /// every moment the living ones are one unbroken run, with all earlier ones cancelled.
        @Test func `a backup under writes is of one moment`() throws {
            let node = try NodeProcess()
            let port = node.port
            let steps = Atomic(0)
            let isOver = Atomic(false)
            let ended = DispatchSemaphore(value: 0)
            Thread.detachNewThread {
                defer { ended.signal() }
                do {
                    let client = try HTTPClient(port: port)
                    for step in 0..<50_000 where !isOver.load(ordering: .relaxed) {
                        let (new, old) = (Form.register("\(step)"), Form.key("\(step - 500)"))
                        _ = try client.exchange(HTTPRequest.post("/discovery/register", new))
                        _ = try client.exchange(HTTPRequest.post("/discovery/cancel", old))
                        steps.store(step, ordering: .relaxed)
                    }
                } catch {
                    Issue.record(error)
                }
            }
            defer {
                isOver.store(true, ordering: .relaxed)
                ended.wait()
            }
            #expect(eventually(within: 60) { steps.load(ordering: .relaxed) > 600 })
            for _ in 0..<3 {
                #expect(try backUp(node).code == Self.mayLackRecords)
                let rows = try StoreFile.read(file).contents.stored?.rows ?? []
                func numbers(alive: Bool) -> [Int] {
                    rows.filter { ($0.record?.state != nil) == alive }.compactMap {
                        Int(String(decoding: $0.key.packed[$0.key.hostname.range], as: UTF8.self))
                    }.filter { $0 >= 0 }.sorted()
                }
                #expect((500...501).contains(numbers(alive: true).count))
                let all = numbers(alive: false) + numbers(alive: true)
                #expect(all == Array(all.indices))
                try FileManager.default.removeItem(atPath: file)
            }
        }

        @Test func `a backup replaces an earlier one, and never a store`() throws {
            #expect(try NodeProcess(flags: ["--store", store]).stop() == .exited(0))
            // After one lease the node knows all instances.
            let node = try NodeProcess("[registry]\nlease_seconds = 1\n")
            try Data().write(to: URL(filePath: file))
            #expect(try eventually { try backUp(node).code == 0 })
            #expect(try StoreFile.read(file).format == .current)
            for path in ["\(store)/registry.db", store, folder.path(of: "no/such/folder")] {
                let refused = try backUp(node, to: path)
                #expect(refused.code == 4 && refused.errors.contains(path), "\(refused.errors)")
            }
        }

        @Test func `a backup follows symbolic links, but not into a store`() throws {
            #expect(try NodeProcess(flags: ["--store", store]).stop() == .exited(0))
            let node = try NodeProcess("[registry]\nlease_seconds = 1\n")
            let links = [
                "first": "second", "second": file, "circle": "circle", "own": "store/registry.db",
                "next": "store/registry.new.db",
            ]
            for (name, target) in links {
                #expect(unsafe symlink(target, folder.path(of: name)) == 0)
            }
            let permanent = [("metadata", #"{"discovery.lease":"permanent"}"#)]
            // At first the links lead to no file.
            for count in 1...2 {
                #expect(try node.register("h\(count)", permanent).code == 0)
                #expect(try eventually { try backUp(node, to: folder.path(of: "first")).code == 0 })
                #expect(try StoreFile.read(file).contents.stored?.rows.count == count)
            }
            for name in ["circle", "own", "next"] {
                #expect(try backUp(node, to: folder.path(of: name)).code == 4)
            }
            for (name, target) in links {
                let path = folder.path(of: name)
                #expect(try FileManager.default.destinationOfSymbolicLink(atPath: path) == target)
            }
        }

        @Test func `a node that may lack records does not replace a backup`() throws {
            try folder.write("good.db", "the last good backup")
            let stopped = try NodeProcess()
            #expect(stopped.stop() == .exited(0))
            let nodes = [
                (try NodeProcess(), "just started"),
                (try NodeProcess("enableprotect = true\n"), "not ready"),
                (
                    try NodeProcess(flags: ["--store", "/proc/no-such-folder"]),
                    "not read its store"
                ),
                (stopped, "127.0.0.1:\(stopped.adminPort)"),
            ]
            for (node, cause) in nodes {
                let refused = try backUp(node, to: folder.path(of: "good.db"))
                #expect(refused.code == 3 && refused.errors.contains(cause), "\(refused.errors)")
            }
            #expect(folder.text("good.db") == "the last good backup")
        }

        @Test func `a node without its store is backed up into a new file`() throws {
            let node = try NodeProcess(flags: ["--store", "/proc/no-such-folder"])
            #expect(try node.register("h1").code == 0)
            try node.drain("h1")
            let ended = try backUp(node)
            #expect(ended.code == 3 && ended.errors.contains("not read its store"))
            #expect(ended.lines.first?.contains("1 instance, 1 drain,") == true)
        }

        @Test func `the last backup of a lost drain is kept`() throws {
            let source = try NodeProcess()
            #expect(try source.register("h1").code == 0)
            try source.drain("h1")
            #expect(try backUp(source).code == Self.mayLackRecords)
            let stored = try #require(try StoreFile.read(file).contents.stored)
            #expect(try Backup.write(stored, to: file) == nil, "the drain is known")

            let kept = try #require(try Backup.write(Transaction(time: stored.time), to: file))
            #expect(try restore(kept).lines.first?.contains("1 drain,") == true)

            let later = Transaction(time: stored.time + 3_601_000_000_000)
            #expect(try Backup.write(later, to: kept) == nil, "the drain has ended")
        }

        @Test(arguments: ["registry.outdated.db", "registry.outdated.2.db", "registry.foreign.db"])
        func `a refused store is no problem once it is restored`(name: String) throws {
            let node = try NodeProcess(flags: ["--store", store])
            #expect(try node.register("h1").code == 0 && node.stop() == .exited(0))
            try Store(folder: store) { _ in }.refuse(because: "it is old")
            let refused = "\(store)/\(name)"
            try Files.rename("\(store)/registry.outdated.db", to: refused)
            let bytes = try Data(contentsOf: URL(filePath: refused))

            // A copy outside of a store's folder keeps its name.
            try bytes.write(to: folder.url.appending(path: name))
            #expect(try restore(folder.path(of: name)).code == 0)
            #expect(Backup.exists(folder.path(of: name)) && RefusedFiles.exist(in: store))

            #expect(
                try restore(refused).lines.last == "\(refused) is renamed to registry.restored.db")
            #expect(!RefusedFiles.exist(in: store))
            #expect(try Data(contentsOf: URL(filePath: "\(store)/registry.restored.db")) == bytes)
            #expect(try NodeProcess(flags: ["--store", store]).hostnames() == ["h1"])
        }

        @Test(arguments: [SIGTERM, SIGKILL])
        func `a store is restored into its own folder`(signal: Int32) throws {
            let node = try NodeProcess("[cluster]\nname = \"old\"\n", flags: ["--store", store])
            for host in ["h1", "h2"] { #expect(try node.register(host).code == 0) }
            try node.waitUntilSaved()
            #expect(node.stop(signal) != .none)
            #expect(try restore("\(store)/registry.db").code == 0)
            #expect(try Store(folder: store) { _ in }.head()?.isRestoredBackup == true)
            let former = try StoreFile.read("\(store)/registry.replaced.db").contents.stored
            #expect(former?.rows.count == 2)
            let next = try NodeProcess("[cluster]\nname = \"new\"\n", flags: ["--store", store])
            #expect(try next.hostnames() == ["h1", "h2"])
            #expect(try next.metric("discovery_store_failures_total") == 0)
        }

        @Test func `a file that is no whole backup changes nothing`() throws {
            let node = try NodeProcess(flags: ["--store", store])
            for host in 0..<200 { #expect(try node.register("h\(host)").code == 0) }
            #expect(try backUp(node).code == Self.mayLackRecords)
            #expect(node.stop() == .exited(0))
            let whole = try Data(contentsOf: URL(filePath: file))
            let wrong = folder.url.appending(path: "wrong.db")
            #expect(try restore(wrong.path).errors.contains("No such file"))
            for content in [
                Data(), Data("{\"appid\":\"a\"}\n".utf8), whole.prefix(whole.count / 2),
            ] {
                try content.write(to: wrong)
                let refused = try restore(wrong.path)
                #expect(refused.code == 4 && refused.errors.contains(wrong.path))
            }
            #expect(try NodeProcess(flags: ["--store", store]).hostnames().count == 200)
        }

        @Test(.enabled(if: geteuid() == 0))
        func `what root restores belongs to the owner of the folder`() throws {
            #expect(try backUp(try NodeProcess()).code == Self.mayLackRecords)
            try FileManager.default.createDirectory(
                atPath: store, withIntermediateDirectories: false,
                attributes: [.ownerAccountID: 4711])
            #expect(try restore().code == 0)
            for name in ["registry.db", "lock"] {
                #expect(Files.status("\(store)/\(name)")?.st_uid == 4711)
            }
        }
    }
}
