import DiscoveryCore
import Foundation
import TestSupport
import Testing

@testable import DiscoveryStore
@testable import ProcessSupport

extension SideBySideTests {
    /// Each release wrote its store.db, and gave the responses in its store.json.
    ///
    /// - 1.1.0 has clients of Consul and Eureka. The node here may not call loopback, so it makes
    ///   no HTTP check.
    /// - 1.2.0 has a traffic rule of each kind, an evacuation that was ended, an instance whose TTL
    ///   has expired, and two instances that self-preservation kept after their leases.
    /// - 1.3.0 has splits by version and by metadata, a split that was cleared, the warm-ups of an
    ///   app and of an env, and the events of these rules.
    /// - 1.4.0 has a split that two updates made, a drain, a warm-up and a permanent instance.
    /// - 1.5.0 has a label, an edited instance, and copies from Consul and Eureka. The mirror has
    ///   removed one copy, and another is unlisted because its provider has registered itself.
    /// - 1.6.0 has every kind of record, a check with a secret, and a Eureka instance that has
    ///   reported its status after an override. The same node wrote backup.db and export.ndjson.
    /// - 2.0.0 has all that too, and imported pods, copies from Consul and Eureka, an instance that
    ///   waits for its first check, and Eureka's IDs in metadata. In killed.db, the later half of
    ///   the writes is still in the journal.
    @Suite struct ReleasedStoreTests {
        private static let counts: [String: (responses: Int, tombstones: Int)] = [
            "1.1.0": (4, 1), "1.2.0": (5, 0), "1.3.0": (5, 0), "1.4.0": (4, 1), "1.5.0": (6, 1),
            "1.6.0": (13, 3), "2.0.0": (19, 3),
        ]
        private let folder: TemporaryFolder

        init() throws { folder = try TemporaryFolder() }

        private func start() throws -> NodeProcess {
            try NodeProcess(NodeProcess.foreignProtocols, flags: ["--store", folder.path])
        }

        /// The places where `present` lacks what `recorded` has. It may have further members.
        private func losses(of recorded: Any, in present: Any?, at path: String) -> [String] {
            switch (recorded, present) {
            case (let recorded as [String: Any], let present as [String: Any]):
                // These count from the start of the node, or move when the fixture is installed.
                let times =
                    ["renew", "latest", "begin", "end"].map { "\($0)_timestamp" }
                    + ["cursor", "remembered_since", "evictionTimestamp"]
                return recorded.filter { !times.contains($0.key) }.flatMap { name, value in
                    losses(of: value, in: present[name], at: "\(path).\(name)")
                }
            // Consul's entries are sorted in another way, and have the check of their agent.
            case (let old as [[String: Any]], let new as [[String: Any]])
            where path.hasPrefix("/v1/"):
                func id(_ item: [String: Any]) -> String? {
                    item["CheckID"] as? String ?? (item["Service"] as? [String: Any])?["ID"]
                        as? String
                }
                let hadAgent = old.contains { id($0) == "serfHealth" }
                let own = new.filter { hadAgent || id($0) != "serfHealth" }
                guard own.count == old.count else { return ["\(path) has \(own.count) items"] }
                return old.flatMap { item in
                    losses(of: item, in: own.first { id($0) == id(item) }, at: "\(path)[]")
                }
            case (let old as [Any], let new as [Any]) where old.count == new.count:
                return old.indices.flatMap {
                    losses(of: old[$0], in: new[$0], at: "\(path)[\($0)]")
                }
            default:
                let (was, now) = ("\(recorded)", present.map { "\($0)" } ?? "missing")
                // Within a second of its start the node reports that it may not make this check.
                let failing = "critical: http://127.110.0.1:45159/down"
                let isUpdated =
                    was.hasPrefix("\(failing) answers 500")
                    && now.hasPrefix("\(failing) is not checked: checks.allow")
                return was == now || isUpdated ? [] : ["\(path) was \(was), and is \(now)"]
            }
        }

        @Test(arguments: Self.counts.keys.map { "\($0)/store.db" }.sorted() + ["2.0.0/killed.db"])
        func `a store of a release opens whole, also a second time`(file: String) throws {
            try StoreFixtureTests.install(file, in: folder)
            try expectWhole(String(file.prefix { $0 != "/" }))
        }

        private func expectWhole(_ release: String) throws {
            let (responses, tombstones) = try #require(Self.counts[release])
            let file = try Data(contentsOf: Released.fixture("\(release)/store.json"))
            let recorded = try #require(JSONSerialization.jsonObject(with: file) as? [String: Any])
            #expect(recorded.count == responses)
            for _ in 0..<2 {
                let node = try start()
                for (target, response) in recorded {
                    let body = try node.get(target, ["Accept: application/json"]).body
                    let present = try JSONSerialization.jsonObject(with: Data(body))
                    #expect(losses(of: response, in: present, at: target) == [])
                }
                #expect(try node.metric("discovery_tombstones") == tombstones)
                #expect(try node.metric("discovery_store_failures_total") == 0)
                #expect(node.stop() == .exited(0))
            }
        }

        @Test(arguments: ["1.6.0", "2.0.0"])
        func `a backup of a release is restored whole`(release: String) throws {
            let source = try TemporaryFolder()
            try StoreFixtureTests.install("\(release)/backup.db", in: source)
            let words = ["restore", source.path(of: "registry.db"), "--store", folder.path]
            #expect(try Command.run(words).code == 0)
            try expectWhole(release)
            withExtendedLifetime(source) {}
        }

        private func export(of release: String) throws -> String {
            try String(contentsOf: Released.fixture("\(release)/export.ndjson"), encoding: .utf8)
        }

        private func timeless(_ export: String) -> [Substring] {
            export.replacing(/"[a-z]+_timestamp":[0-9]+,/, with: "").split(separator: "\n")
        }

        /// No response shows the secret of a check, but a backup holds it in plain text.
        @Test(arguments: ["1.6.0", "2.0.0"])
        func `stored checks keep their declarations and their secrets`(release: String) throws {
            try StoreFixtureTests.install("\(release)/store.db", in: folder)
            let (node, target) = (try start(), try TemporaryFolder())
            let exported = try Command.run(["export"], node).output
            #expect(try timeless(exported) == timeless(export(of: release)))
            let backup = target.url.appending(path: "backup.db")
            _ = try Command.run(["backup", backup.path, "--admin", "127.0.0.1:\(node.adminPort)"])
            #expect(try Data(contentsOf: backup).ranges(of: "hush".utf8).count == 2)
            withExtendedLifetime((node, target)) {}
        }

        @Test(arguments: [("1.6.0", 23), ("2.0.0", 33)])
        func `an export of a release is imported whole`(release: String, count: Int) throws {
            let service = try CheckedService()
            let export = try export(of: release)
                .replacing(/http:\/\/127\.110\.0\.1:[0-9]+/, with: service.url)
            try folder.write("export", export)
            let node = try NodeProcess(
                NodeProcess.foreignProtocols + NodeProcess.allowsLoopback + "unsafe_methods = true")
            let imported = try Command.run(["import", folder.path(of: "export")], node)
            #expect(imported.code == 0, "\(imported.errors)")
            let lines = timeless(try Command.run(["export"], node).output)
            #expect(lines == timeless(export) && lines.count == count)
            withExtendedLifetime(service) {}
        }

        @Test(arguments: ["1.5.0/store.db", "2.0.0/store.db", "2.0.0/killed.db"])
        func `a stored label names its cluster and its env`(file: String) throws {
            try StoreFixtureTests.install(file, in: folder)
            let stored = try StoreFile.read(folder.path(of: "registry.db")).contents.stored
            let label = try #require(stored?.label)
            #expect(label.cluster == "main" && label.env == "dev")
            #expect(label.unconfirmedSince == nil)
        }

        @Test func `a copy of 1.5.0 is listed again when its provider deregisters`() throws {
            try StoreFixtureTests.install("1.5.0/store.db", in: folder)
            let node = try start()
            func isListed() throws -> Bool {
                try node.get("/discovery/fetch?env=dev&appid=web&status=1").text
                    .contains("moved@m3~mirror.dc1")
            }
            #expect(try !isListed())
            let form = "env=dev&zone=sh001&appid=web&hostname=own"
            #expect(try node.post("/discovery/cancel", form).code == 0)
            #expect(try eventually { try isListed() })
        }

        /// Release 1.2 set field 12 of a record for an instance that it took for dead.
        @Test func `the instances that 1.2.0 flagged are restored, and can renew`() throws {
            try StoreFixtureTests.install("1.2.0/store.db", in: folder)
            func flaggedCount() throws -> Int {
                // Field 12 with the value 1, and then the tag of the instance.
                let query = try Database(reading: folder.path(of: "registry.db")).prepare(
                    "SELECT key FROM records WHERE instr(record, x'60012a')")
                var count = 0
                while try query.step() { count += 1 }
                return count
            }
            #expect(try flaggedCount() == 2)
            let node = try start()
            for host in ["lapsed1", "lapsed2"] {
                let form = "env=dev&zone=sh001&appid=stock&hostname=\(host)"
                #expect(try node.post("/discovery/renew", form).code == 0)
            }
            let balance = try node.get("/discovery/balance?env=dev&appid=stock&zone=sh001")
            #expect(try balance.json["data"]["instances"].list.count == 3)
        }

        @Test func `the clients of 1.1.0 go on with their IDs, checks and operator actions`() throws
        {
            try StoreFixtureTests.install("1.1.0/store.db", in: folder)
            let node = try start()
            func passing() throws -> Set<String> {
                let entries = try node.get("/v1/health/service/web?passing").json.list
                return Set(try entries.map { try $0["Service"]["ID"].string })
            }
            func status(_ id: String) throws -> String {
                try node.eurekaJSON("apps/ORDERS/\(id)")["instance"]["status"].string
            }
            let before: Set = ["plain", "ttl-passing", "http-passing"]
            #expect(try passing() == before)
            for id in ["ttl-critical", "ttl-never"] {
                #expect(try node.agent("check/pass/service:\(id)").status == 200)
            }
            #expect(try node.agent("service/maintenance/maintained?enable=false").status == 200)
            let after = before.union(["ttl-critical", "ttl-never", "maintained"])
            #expect(try eventually { try passing() == after })

            #expect(try node.send("PUT", "/eureka/apps/ORDERS/overridden").status == 200)
            #expect(try status("overridden") == "OUT_OF_SERVICE" && status("forced") == "UP")
            for id in ["overridden", "forced"] {
                #expect(try node.send("DELETE", "/eureka/apps/ORDERS/\(id)/status").status == 200)
            }
            #expect(try status("overridden") == "UP" && status("forced") == "DOWN")
        }
    }
}
