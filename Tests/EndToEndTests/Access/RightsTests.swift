import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Clients that need a right to write or to read.
    @Suite(.serialized) struct RightsTests {
        private static let form = "Content-Type: application/x-www-form-urlencoded"
        private static let demo = "[demo]\naddresses = [\"127.0.0.2\"]\nwrite = [\"dev/demo.*\"]\n"

        private func settings(_ folder: TemporaryFolder, mode: String) -> String {
            """
            [cluster]
            token = "0123456789abcdef"
            [auth]
            mode = "\(mode)"
            file = "\(folder.path(of: "auth.toml"))"
            [audit]
            file = "\(folder.path(of: "audit.log"))"
            """
        }

        private func code(
            _ client: HTTPClient, _ route: String, _ form: String, _ header: String? = nil
        ) throws -> Int {
            let headers = [Self.form] + (header.map { [$0] } ?? [])
            return try client.exchange(HTTPRequest.post("/discovery/\(route)", form, headers)).code
        }

        @Test func `only who has the right writes an app, and everybody renews and reads`() throws {
            let folder = try TemporaryFolder()
            let made = try Command.run(["token", "new", "shop", "--write", "dev/shop.*"])
            let token = try #require(made.errors.split(separator: "\n").last)
            try folder.write("auth.toml", Self.demo + made.output)
            let node = try NodeProcess(settings(folder, mode: "enforce"))
            let (stranger, known) = (try node.connect(), try node.connect(source: 2))
            let shop = Form.register("a", [("appid", "shop.api")])

            #expect(try code(known, "register", Form.register("a")) == 0)
            #expect(try code(known, "register", shop) == -403)
            let refused = try stranger.exchange(HTTPRequest.post("/discovery/register", shop))
            #expect(
                try refused.message
                    == "others may not write dev/shop.api (from 127.0.0.1); allowed: nothing")
            for header in [
                "Discovery-Token: \(token)", "Authorization: Bearer \(token)",
                "Authorization: Basic " + Data("x:\(token)".utf8).base64EncodedString(),
                "Discovery-Token: 0123456789abcdef",
            ] {
                #expect(try code(stranger, "register", shop, header) == 0, "\(header)")
                #expect(try code(stranger, "register", shop, header) == 0, "remembered: \(header)")
                // A proxy sends the requests of many clients through one connection.
                let other = "\(header.dropLast(4))AAA="
                #expect(try code(stranger, "register", shop, other) == -403, "\(other)")
            }
            for route in ["set", "cancel"] {
                #expect(try code(stranger, route, Form.key("a", [("status", "2")])) == -403)
            }
            #expect(try code(stranger, "renew", Form.key("a")) == 0)
            #expect(try node.get("/discovery/fetch?env=dev&appid=demo.app&status=3").code == 0)
            #expect(try node.metric("discovery_auth_refusals_total") == 8)
        }

        @Test func `who may read only some apps learns nothing of the others`() throws {
            let folder = try TemporaryFolder()
            try folder.write("auth.toml", Self.demo + "[others]\nread = [\"dev/open.*\"]\n")
            let node = try NodeProcess(settings(folder, mode: "enforce"))
            let known = try node.connect(source: 2)
            for app in ["demo.app", "demo.open"] {
                let form = Form.register("a", [("appid", app)])
                #expect(try code(known, "register", form) == 0)
            }
            let one = "env=dev&appid=demo.app&status=1"
            for question in [
                "fetch?\(one)", "fetchs?\(one)&appid=open.a", "fetch/all", "balance?\(one)&zone=z",
                "poll?\(one)&latest_timestamp=0", "polls?\(one)&latest_timestamp=0", "drains",
                "why?\(one)",
            ] {
                #expect(try node.get("/discovery/\(question)").code == -403, "\(question)")
                #expect(
                    try known.exchange(
                        HTTPRequest.get("/discovery/\(question)")
                    ).code != -403, "\(question)")
            }
            #expect(try node.get("/prometheus/targets?\(one)").code == -403)
            let nodes = "env=dev&appid=infra.discovery&status=1"
            #expect(try node.get("/discovery/fetch?\(nodes)").code == 0)
            #expect(
                try node.get("/discovery/fetch?\(one)").message
                    == "others may not read dev/demo.app (from 127.0.0.1); allowed: dev/open.*")
        }

        @Test func `a polls goes on without the apps that its client may not read`() throws {
            let folder = try TemporaryFolder()
            try folder.write("auth.toml", Self.demo + "[others]\nread = []\n")
            let node = try NodeProcess(settings(folder, mode: "enforce"))
            let known = try node.connect(source: 2)
            #expect(try code(known, "register", Form.register("a")) == 0)
            let answer = try node.get(
                "/discovery/polls?env=dev&appid=infra.discovery&appid=demo.app"
                    + "&latest_timestamp=0&latest_timestamp=0")
            #expect(try answer.code == 0)
            let text = String(decoding: answer.body, as: UTF8.self)
            #expect(text.contains("infra.discovery") && !text.contains("\"hostname\":\"a\""))
            #expect(text.contains("\"-404\":[\"demo.app\"]"), "\(text)")
            let latest = try answer.json["data"]["infra.discovery"]["latest_timestamp"].int
            let next = try node.get(
                "/discovery/polls?env=dev&appid=infra.discovery&appid=demo.app"
                    + "&latest_timestamp=\(latest)&latest_timestamp=1", ["x1-bmspy-timeout: 1"])
            #expect(try next.code == -304, "an empty list would take the instances from the client")
        }

        /// The Go SDK and kratos go on to the addresses that `infra.discovery` has.
        @Test func `a client keeps the addresses that have its token`() throws {
            let node = try NodeProcess()
            let polls = "/discovery/polls?env=prod&appid=infra.discovery&latest_timestamp="
            func addrs(_ latest: Int, _ headers: [String]) throws -> [Int] {
                let app = try node.get(polls + "\(latest)", headers).json["data"]["infra.discovery"]
                #expect(try app.hostnames == [NodeProcess.host])
                return try app["instances"]["sh001"].list.map { try $0["addrs"].list.count }
            }
            #expect(try addrs(0, []) == [1])
            #expect(try addrs(0, ["Authorization: Bearer token"]) == [1])
            let password = "Authorization: Basic eDp0b2tlbg=="
            #expect(try addrs(0, [password]) == [0])
            let latest = try node.get(polls + "0").json["data"]["infra.discovery"]
            let next = try node.get(
                polls + "\(latest["latest_timestamp"].int)", [password, "x1-bmspy-timeout: 1"])
            #expect(try next.code == -304, "or it would ask again without a pause")
        }

        @Test func `drains and refused writes are in the audit log`() throws {
            let folder = try TemporaryFolder()
            try folder.write("auth.toml", Self.demo)
            let node = try NodeProcess(settings(folder, mode: "enforce"))
            let known = try node.connect(source: 2)
            for host in ["a", "b"] {
                #expect(try code(known, "register", Form.register(host)) == 0)
            }
            #expect(try node.register("a").code == -403)
            let drain = Form.key("a", [("seconds", "60"), ("reason", "new disk")])
            #expect(try code(known, "drain", drain) == 0)
            let audit = URL(filePath: folder.path(of: "audit.log"))
            func lines() throws -> [Substring] {
                // The file is made with its first line.
                if !FileManager.default.fileExists(atPath: audit.path) { return [] }
                return try String(contentsOf: audit, encoding: .utf8).split(separator: "\n")
            }
            #expect(try eventually { try lines().count == 3 })
            let (refusal, drained) = (try lines()[1], try lines()[2])
            #expect(refusal.contains("others may not write dev/demo.app (from 127.0.0.1)"))
            for part in ["\"message\":\"drain\"", "127.0.0.2", "new disk"] {
                #expect(drained.contains(part), "\(drained)")
            }
        }

        @Test func `a changed file is in effect at once, one with a mistake changes nothing`()
            throws
        {
            let folder = try TemporaryFolder()
            try folder.write("auth.toml", "")
            let node = try NodeProcess(settings(folder, mode: "enforce"))
            #expect(try node.register("a").code == -403)
            try folder.write("auth.toml", "[others]\nwrite = [\"dev/*\"]\n")
            #expect(try eventually { try node.register("a").code == 0 })
            try folder.write("auth.toml", "[others]\nwrite = [\"dev\"]\n")
            #expect(try eventually { try node.metric("discovery_auth_problem") == 1 })
            #expect(try node.register("a").code == 0)
            #expect(eventually { node.child.errors.text.contains("others.write") })
            let place = "[env]\nzone = \"z\"\nDeployEnv = \"dev\"\n"
            try folder.write("discovery.toml", place + settings(folder, mode: "report"))
            let checked = try Command.run(
                ["check-config", folder.path(of: "discovery.toml")])
            #expect(checked.code == 1 && checked.errors.contains("others.write"))
        }

        @Test func `a typo in the watched file of rights ends no node`() throws {
            let guarded = try GuardedNode()
            let table = GuardedNode.table("shop", token: GuardedNode.token)
            try guarded.folder.write("auth.toml", table + "expires = 2027-06-01 9\n")
            let node = guarded.node
            #expect(try eventually { try node.metric("discovery_auth_problem") == 1 })
            #expect(eventually { node.child.errors.text.contains("auth.toml: line 4, column") })
            let header = ["Discovery-Token: \(GuardedNode.token)"]
            #expect(try node.post("/discovery/register", Form.register("a"), header).code == 0)
        }

        @Test func `report refuses nothing, and says what enforce would refuse`() throws {
            let folder = try TemporaryFolder()
            try folder.write("auth.toml", Self.demo)
            let node = try NodeProcess(settings(folder, mode: "report"))
            #expect(try node.register("a").code == 0)
            #expect(try node.register("a").code == 0)
            #expect(try node.metric("discovery_auth_refusals_total") == 2)
            #expect(eventually { node.child.errors.text.ranges(of: "would be refused").count == 2 })
        }

        @Test func `token new without a name makes no token`() throws {
            let made = try Command.run(["token", "new"])
            #expect(made.code == 64 && made.output.isEmpty)
        }
    }
}
