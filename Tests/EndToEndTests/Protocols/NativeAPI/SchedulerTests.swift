import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Schedules of zones, from the file to the poll.
    @Suite(.serialized, .alsoThroughForwarder) struct SchedulerTests {
        private func schedule(_ weight: Int, app: String = "demo.app") -> String {
            """
            {"app_id": "\(app)", "env": "dev",
             "clients": {"sh001": {"zones": {"sh001": {"weight": \(weight)}}}}}
            """
        }

        private func shown(_ weight: Int) -> String {
            #""scheduler":{"clients":{"sh001":{"zones":{"sh001":{"weight":\#(weight)}}}},"#
                + #""remark":""}"#
        }

        private static let settings = """
            env.zone = "sh001"
            env.DeployEnv = "dev"

            """
        private static let poll = "/discovery/polls?env=dev&hostname=c&appid=demo.app"
        private static let fetch = "/discovery/fetch?env=dev&appid=demo.app&status=1"
        private static let balance = "/discovery/balance?env=dev&appid=demo.app&zone="

        @Test func `an edited file wakes the pollers of its application`() throws {
            let folder = try TemporaryFolder()
            try folder.write("demo.json", schedule(3))
            let node = try NodeProcess("[scheduler]\nfolder = \"\(folder.path)\"\n")
            #expect(try node.register("a").code == 0)
            let first = try node.get(Self.poll + "&latest_timestamp=0")
            #expect(first.text.contains(shown(3)), "\(first.text)")
            let latest = try node.latest()

            let held = try node.hold(latest: latest)
            try folder.write("demo.json", schedule(5))
            let told = try held.reply()
            #expect(told.text.contains(shown(5)), "\(told.text)")
            #expect(try node.latest() > latest)
            #expect(try node.metric("discovery_schedules") == 1)
            #expect(try node.metric("discovery_schedules_digest") != 0)
            let data = try node.get(Self.balance + "sh001").json["data"]
            #expect(try data["basis"].string == "scheduler")
            #expect(try data["total_weight"].int == 1)

            try folder.write("demo.json", "{")
            #expect(try eventually { try node.metric("discovery_scheduler_problems") == 1 })
            #expect(try node.get(Self.fetch).text.contains(shown(5)))
            let complaint =
                "scheduler: \(folder.path(of: "demo.json")): the file is not valid JSON: line 1, "
                + "column 2: expected a key in double quotes, got the end of the text; "
                + "what was read before stays in effect"
            #expect(eventually { node.child.errors.text.contains(complaint) })

            try folder.remove("demo.json")
            #expect(try eventually { try !node.get(Self.fetch).text.contains("scheduler") })
            #expect(node.stop() == .exited(0))
        }

        @Test func `the array that the Go SDK reads is a setting`() throws {
            let folder = try TemporaryFolder()
            try folder.write("demo.json", schedule(3))
            let node = try NodeProcess(
                "[scheduler]\nfolder = \"\(folder.path)\"\nshape = \"array\"\n")
            #expect(try node.register("a").code == 0)
            #expect(
                try node.get(Self.fetch).text.contains(
                    #""scheduler":[{"src":"sh001","dst":{"sh001":3}}]"#))
        }

        @Test func `a client that may read either shape gets the form of the file`() throws {
            let folder = try TemporaryFolder()
            let array = #"[{"src":"sh001","dst":{"sh001":3}}]"#
            try folder.write("demo.json", #"{"app_id":"demo.app","env":"dev","zones":\#(array)}"#)
            let node = try NodeProcess("[scheduler]\nfolder = \"\(folder.path)\"\n")
            #expect(try node.register("a").code == 0)
            func poll(as agent: String) throws -> String {
                let path = "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=0"
                return try node.get(path, ["User-Agent: \(agent)"]).text
            }
            #expect(try poll(as: "blademaster go1.13").contains(#""scheduler":\#(array)"#))
            #expect(try poll(as: "go-resty/2.7.0").contains(shown(3)))
            let latest = try node.latest()
            try folder.write("demo.json", schedule(3))
            #expect(try eventually { try poll(as: "blademaster go1.13").contains(shown(3)) })
            #expect(try node.latest() > latest)
        }

        @Test(arguments: ["typo.json", "demo.yaml"])
        func `check-config fails if a file is ignored`(name: String) throws {
            let folder = try TemporaryFolder()
            // Other suffixes count only in a folder that a setting names.
            let named = name.hasSuffix(".yaml") ? "scheduler.folder = \"\(folder.path)\"\n" : ""
            try folder.write("discovery.toml", Self.settings + named)
            try folder.write(name, #"{"app_id": "pay"}"#)
            let ended = try Command.run(["check-config", folder.path(of: "discovery.toml")])
            #expect(ended.code == 1 && ended.output == "" && ended.errors.contains(name))
        }

        @Test func `an env that differs only by case gets a warning in every kind of file`() throws
        {
            let folder = try TemporaryFolder()
            try folder.write("demo.json", schedule(3).replacing("dev", with: "DEV"))
            try folder.write("acl.toml", "[team]\nwrite = [\"DEV/a\"]\n")
            let acls = "auth.file = \"\(folder.path(of: "acl.toml"))\"\n"
            try folder.write("discovery.toml", Self.settings + acls)
            let warning = ": the env DEV is not dev, because case counts"
            let checked = try Command.run(["check-config", folder.path(of: "discovery.toml")])
            for name in ["demo.json", "acl.toml"] {
                #expect(checked.output.contains(name + warning), "\(checked.errors)")
            }
            let node = try NodeProcess("[scheduler]\nfolder = \"\(folder.path)\"\n")
            #expect(eventually { node.child.errors.text.contains("demo.json" + warning) })
            #expect(try node.register("a", [("env", "DEV")]).code == 0)
            try folder.write("export", try Command.run(["export"], node).output)
            #expect(try node.cancel("a", [("env", "DEV")]).code == 0)
            let importer = try Command.start(
                ["import", folder.path(of: "export")], node, variables: ["DEPLOY_ENV": "dev"])
            #expect(eventually { importer.errors.text.contains("export" + warning) })
        }

        @Test func `a node without its scheduler folder serves all the same`() throws {
            let node = try NodeProcess("[scheduler]\nfolder = \"no/such/folder\"\n")
            #expect(try node.register("a").code == 0)
            #expect(try node.metric("discovery_scheduler_problems") == 1)
            #expect(
                node.child.errors.text.contains(
                    "scheduler: no/such/folder: cannot be read: No such file or directory"))
        }
    }
}
