import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What a node with a store has after it was restarted, killed, or robbed of its disk.
    @Suite struct StoreTests {
        private let folder: TemporaryFolder

        init() throws { folder = try TemporaryFolder() }

        private func start(_ name: String = "store") throws -> NodeProcess {
            try NodeProcess(flags: ["--store", folder.path(of: name)])
        }

        /// For a node that cannot start.
        private func startWithoutWaiting() throws -> ChildProcess {
            try ChildProcess(
                ChildProcess.discovery(),
                ["serve", "--listen", "127.0.0.1:0", "--admin", ""] + NodeProcess.identity
                    + ["--store", folder.path(of: "store")])
        }

        @Test(arguments: [SIGTERM, SIGKILL])
        func `the first answer after a restart has the instance`(_ signal: Int32) throws {
            var node = try start()
            #expect(try node.register("h1", [("metadata", #"{"weight":"3"}"#)]).code == 0)
            if signal == SIGKILL { try node.waitUntilSaved() }
            #expect(node.stop(signal) != .none)
            node = try start()
            #expect(try node.hostnames() == ["h1"])
            // The lease goes on, and the instance is still the client's.
            #expect(try node.renew("h1").code == 0)
            #expect(node.child.errors.text.contains("instances=1"))
        }

        @Test func `SIGTERM loses nothing of many writes`() throws {
            var node = try start()
            for host in 0..<3_000 { #expect(try node.register("h\(host)").code == 0) }
            #expect(node.stop() == .exited(0))
            node = try start()
            #expect(try node.hostnames().count == 3_000)
        }

        /// The node is killed at many moments of its writing. Whatever it had told its store before
        /// is there.
        @Test func `a node that is killed while it writes starts with what it had written`() throws
        {
            var known: Set<String> = []
            for round in 0..<8 {
                let node = try start()
                let before = Set(try node.hostnames())
                #expect(known.isSubset(of: before), "round \(round)")
                #expect(!node.child.errors.text.contains("problem"))
                known = before
                for host in 0..<(50 * (round + 1)) {
                    #expect(try node.register("r\(round)-\(host)").code == 0)
                }
                #expect(node.stop(SIGKILL) != .none)
            }
        }

        @Test func `a kill right after the response loses no write without a lease`() throws {
            let permanent = [("metadata", #"{"discovery.lease":"permanent"}"#)]
            let flags = ["--store", folder.path(of: "store")]
            var node = try NodeProcess(NodeProcess.foreignProtocols, flags: flags)
            func crash() throws {
                #expect(node.stop(SIGKILL) != .none)
                node = try NodeProcess(NodeProcess.foreignProtocols, flags: flags)
            }
            for host in ["h1", "h2"] { #expect(try node.register(host, permanent).code == 0) }
            try crash()
            #expect(try node.upHosts == ["h1", "h2"])
            #expect(try node.post("/discovery/set", Form.key("h1", [("status", "2")])).code == 0)
            try crash()
            #expect(try node.upHosts == ["h2"])
            #expect(try node.cancel("h2").code == 0)
            try crash()
            #expect(try node.hostnames() == ["h1"])
            let service = #"{"Name":"web","Address":"127.0.0.1","Port":8080}"#
            let request =
                "PUT /v1/agent/service/register HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                + "Content-Length: \(service.utf8.count)\r\n\r\n\(service)"
            #expect(try node.connect().exchange(request).status == 200)
            try crash()
            #expect(try node.get("/v1/catalog/service/web").text.contains("8080"))
        }

        @Test func `a write without a lease says that a failing disk has not stored it`() throws {
            try folder.write("file", "")
            let node = try start("file/store")
            let reply = try node.register("h1", [("metadata", #"{"discovery.lease":"permanent"}"#)])
            #expect(try reply.code == 0 && reply.text.contains(#""stored":false"#))
            #expect(try node.problems().contains { $0.hasPrefix("store_failing") })
            let words = ["cancel", "demo.app", "h1", "--env", "dev"]
            #expect(try Command.run(words, node).errors.contains("not on disk yet"))
        }

        @Test func `all nodes are killed at once, and no consumer sees a shorter list`() throws {
            let zones = ["sh001", "sh001", "sh001"]
            let seats = try zones.indices.map { index in
                let port = try ReservedPort()
                return NodeGroup.Seat(
                    name: "node\(index + 1)", zone: zones[index], port: port, address: port.address)
            }
            let group = try NodeGroup(seats) { seat in
                let store = "[store]\nfolder = \"\(folder.path(of: seat.name))\""
                return NodeGroup.settings(of: seat, among: seats, NodeGroup.allowed, store)
            }
            try group.waitUntilMet()
            let living = (0..<50).map { "h\(100 + $0)" }
            for (index, host) in living.enumerated() {
                #expect(try group[index % 3].register(host).code == 0)
            }
            #expect(try group[0].register("dead").code == 0)
            for node in group.nodes {
                #expect(try eventually { try node.hostnames().contains("dead") })
            }
            #expect(try group[1].post("/discovery/cancel", Form.key("dead")).code == 0)
            for node in group.nodes {
                #expect(try eventually { try node.hostnames() == living })
                try node.waitUntilSaved()
            }
            for index in zones.indices { try group.kill(index) }
            for index in zones.indices { try group.start(index, waits: false) }
            for index in zones.indices {
                try group[index].waitUntilListening()
                #expect(try group[index].hostnames() == living)
            }
            try group.waitUntilMet()
            for node in group.nodes { #expect(try node.hostnames() == living) }
        }

        // MARK: Trouble

        @Test func `two nodes cannot share a folder`() throws {
            let node = try start()
            let other = try startWithoutWaiting()
            #expect(other.waitForEnd(within: 10) == .exited(1))
            #expect(other.errors.text.contains("in use by process \(node.child.id)"))
            #expect(try node.register("h1").code == 0)
        }

        @Test func `a node does not empty a store that another program has open`() throws {
            let node = try start()
            #expect(try node.register("h1").code == 0)
            #expect(node.stop() == .exited(0))
            // SQLite locks a part of the file for as long as a program has it open.
            let file = unsafe open(folder.path(of: "store") + "/registry.db", O_RDWR)
            var lock = flock()
            lock.l_type = Int16(F_RDLCK)
            lock.l_whence = Int16(SEEK_SET)
            (lock.l_start, lock.l_len) = (0x4000_0002, 510)
            #expect(unsafe fcntl(file, F_SETLK, &lock) == 0)
            let other = try startWithoutWaiting()
            #expect(other.waitForEnd(within: 10) == .exited(1))
            #expect(other.errors.text.contains("in use by process \(getpid())"))
            close(file)
            #expect(try start().hostnames() == ["h1"])
        }

        @Test func `a corrupt file is set aside, and the node starts`() throws {
            let path = folder.path(of: "store")
            var node = try start()
            #expect(try node.register("h1").code == 0)
            #expect(node.stop() == .exited(0))
            let file = URL(filePath: path + "/registry.db")
            var bytes = try Data(contentsOf: file)
            for index in bytes.indices { bytes[index] ^= 0x5A }
            try bytes.write(to: file)

            node = try start()
            #expect(try node.register("h2").code == 0)
            #expect(try node.metric("discovery_store_failures_total") == 1)
            #expect(try eventually { try node.metric("discovery_store_working") == 1 })
            #expect(FileManager.default.fileExists(atPath: path + "/registry.broken.db"))
            try node.waitUntilSaved()
            #expect(node.stop(SIGKILL) != .none)
            #expect(try start().hostnames() == ["h2"])
        }

        @Test func `a damaged record is left out alone`() throws {
            let path = folder.path(of: "store")
            var node = try start()
            for host in ["h1", "h2", "h3"] {
                #expect(try node.register(host, [("version", "version of \(host)")]).code == 0)
            }
            #expect(node.stop() == .exited(0))
            let file = URL(filePath: path + "/registry.db")
            var bytes = try Data(contentsOf: file)
            let place = try #require(bytes.range(of: Data("version of h2".utf8)))
            bytes[place.lowerBound] = UInt8(ascii: "x")
            try bytes.write(to: file)
            node = try start()
            let hosts = try node.hostnames()
            #expect(hosts.count == 2)
            #expect(node.child.errors.text.contains("records left out: 1"))
        }

        @Test func `a node whose folder cannot be written goes on in memory`() throws {
            let node = try NodeProcess(flags: ["--store", "/proc/no-such-folder"])
            #expect(node.child.errors.text.contains("the store cannot be used"))
            #expect(try node.register("h1").code == 0)
            #expect(try node.metric("discovery_store_failures_total") >= 1)
            #expect(try node.metric("discovery_store_working") == 0)
        }

        /// No file of the process may grow beyond a limit, which looks like a full disk.
        @Test func `a full disk stops no write, and is caught up with later`() throws {
            let node = try start()
            try node.limitFiles(bytes: 64 * 1024)
            for host in 0..<1_000 { #expect(try node.register("h\(host)").code == 0) }
            // A failure empties SQLite's log file, so the next small write may succeed. All
            // thousand records never fit.
            let hasFailed = try eventually(within: 30) {
                try node.metric("discovery_store_working") == 0
            }
            #expect(hasFailed)
            #expect(try node.metric("discovery_store_failures_total") > 0)
            #expect(try node.hostnames().count == 1_000)
            try node.limitFiles(bytes: nil)
            try node.waitUntilSaved(within: 20)
            #expect(node.stop(SIGKILL) != .none)
            #expect(try start().hostnames().count == 1_000)
        }

        /// Defect: the node lost the writes without a word, and exited with 0.
        @Test func `SIGTERM with a full disk says how many writes are lost, and fails`() throws {
            let node = try start()
            #expect(try node.register("stored").code == 0)
            try node.waitUntilSaved()
            try node.limitFiles(bytes: 0)
            for host in (0..<25).map({ "h\($0)" }) + ["h0"] {
                #expect(try node.register(host).code == 0)
            }
            #expect(node.stop() == .exited(1))
            let last = node.child.errors.lines.last ?? ""
            #expect(last.contains("writes were not stored") && last.hasSuffix("writes=25"))
            #expect(try start().hostnames() == ["stored"])
        }

        @Test func `SIGTERM succeeds if a failing store lacks no write`() throws {
            let node = try NodeProcess(flags: ["--store", "/proc/no-such-folder"])
            #expect(node.stop() == .exited(0))
        }
    }
}

extension NodeProcess {
    /// Limits the size of the files that the process writes; nil: not any more.
    fileprivate func limitFiles(bytes: Int?) throws {
        let limit = bytes.map { "\($0)" } ?? "unlimited"
        let child = try ChildProcess(
            "/usr/bin/prlimit", ["--pid", "\(child.id)", "--fsize=\(limit):unlimited"])
        guard child.waitForEnd(within: 10) == .exited(0) else { throw Failure(child.errors.text) }
    }
}
