import DiscoveryCommandLine
import DiscoveryWire
import Foundation
import Testing

@testable import Discovery
@testable import DiscoveryCommands
@testable import DiscoveryServer

@Suite struct CommandTests {
    static let flags = [
        "--config", "--listen", "--advertise", "--zone", "--env", "--host", "--node", "--admin",
        "--loops",
    ]

    @Test func `help names every flag, its default and what it overrides`() {
        let help = ServeCommand.helpMessage(columns: 1000)
        for flag in Self.flags {
            let line = help.split(separator: "\n").first { $0.hasPrefix("  \(flag) <") }
            #expect(line?.contains("Default: ") == true, "\(flag)")
            if flag != "--config" { #expect(line?.contains("verride") == true, "\(flag)") }
        }
        #expect(help.contains("EXAMPLE"))
        #expect(CheckConfigCommand.helpMessage().contains("EXAMPLE"))
        #expect(DiscoveryCommand.helpMessage().contains("serve"))
        #expect(DiscoveryCommand.helpMessage().contains("fetch"))
        #expect(DiscoveryCommand.configuration.version == "discovery 2.0.0")
    }

    @Test(arguments: [
        ("registry:7171", "dns:///registry:7171", false),
        ("a:1,b:1", "dns:///a:1 dns:///b:1", false),
        (
            "10.0.0.1:1,10.0.0.2:1",
            "ipv4:10.0.0.1:1,10.0.0.2:1 dns:///10.0.0.1:1 dns:///10.0.0.2:1", true
        ),
        ("https://[::1]:1,https://[::2]:1", "dns:///[::1]:1 dns:///[::2]:1", true),
        ("https://[::1]:1,[::2]:1", nil, false), ("a:1/path", nil, false),
    ])
    func `gRPC gets a target for all nodes, and one for each`(
        nodes: String, targets: String?, warns: Bool
    ) throws {
        let addresses = try NodeOptions.addresses(nodes, of: "--server")
        do {
            let found = try XDSBootstrapCommand.targets(of: addresses)
            #expect(found.joined(separator: " ") == targets)
            #expect(XDSBootstrapCommand.warnings(for: addresses).isEmpty != warns)
        } catch {
            #expect(targets == nil)
        }
    }

    @Test(arguments: ["bash", "zsh", "fish"])
    func `completions know every command and its flags`(_ shell: String) throws {
        let script = try #require(Parsed("--generate-completion-script \(shell)").ending?.output)
        let names = [
            "serve", "check-config", "apps", "fetch", "watch", "nodes", "balance", "diff", "export",
            "run",
            "register", "set", "cancel", "import", "top",
        ]
        // Each has a part of its own, and not only its name somewhere.
        for name in names {
            let part = shell == "zsh" ? "_discovery_\(name)() {" : "'discovery \(name)'"
            #expect(script.contains(part), "\(name)")
        }
        #expect(script.contains("template") && script.contains("advertise"))
    }

    @Test(arguments: [
        (Int64(1), Int64(3), "33.3 %"), (2, 3, "66.7 %"), (1, 1, "100.0 %"), (0, 5, "0.0 %"),
        (.max, 1, "100.0 %"), (.min, 1, "0.0 %"), (0, 0, "0.0 %"),
    ])
    func `a share is from 0 to 100 percent, whatever a node answers`(
        _ part: Int64, _ whole: Int64, _ text: String
    ) {
        #expect(BalanceCommand.percent(part, of: whole) == text)
    }

    @Test func `metrics are read as Prometheus does`() {
        let samples = MetricSamples(
            """
            # HELP a b
            a{x="1",y="a\\"b\\\\c\\nd"} 2
            a{x="2"} 3.5e1
            b 7
            c NaN
            d{x="unfinished
            e

            """)
        #expect(samples.sum("a") == 37 && samples.sum("a", ["x": "2"]) == 35)
        #expect(samples.values(of: "y", in: "a") == ["a\"b\\c\nd"])
        #expect(samples.sum("b") == 7 && samples.sum("nothing") == 0)
    }

    @Test func `top has no rate of a node that has started again`() {
        func look(_ at: UInt64, _ text: String?) -> TopView.Look {
            TopView.Look(
                address: "n:1", at: at, samples: text.map { MetricSamples($0) }, failure: "gone")
        }
        func row(_ before: String?, _ now: String) -> [Substring] {
            TopView(before: [look(0, before)], now: [look(2_000_000_000, now)]).lines[1]
                .split(separator: " ")
        }
        let request = "discovery_requests_total"
        #expect(row("\(request) 10", "\(request) 30")[8] == "10")
        #expect(row("\(request) 30", "\(request) 10")[8] == "-")
        #expect(row(nil, "\(request) 10")[8] == "-")
        #expect(row("\(request) 1", "\(request) NaN")[8] == "-")
        let lost = TopView(before: [look(0, nil)], now: [look(1, nil)]).lines
        #expect(lost.last == "gone")
    }

    @Test func `every command of every day teaches by examples and says its exit codes`() {
        let commands: [any ClientCommand.Type] = [
            AppsCommand.self, FetchCommand.self, WatchCommand.self, NodesCommand.self,
            BalanceCommand.self,
            DiffCommand.self, ExportCommand.self, RunCommand.self, RegisterCommand.self,
            SetCommand.self, CancelCommand.self, ImportCommand.self, TopCommand.self,
        ]
        for command in commands {
            let help = command.helpMessage(columns: 200)
            #expect(help.contains("EXAMPLE\n  $ discovery "), "\(command)")
            #expect(help.contains("EXIT CODES"), "\(command)")
            #expect(
                help.contains("DISCOVERY_NODES") || help.contains("Address of the first node")
                    || help.contains("DISCOVERY_ADMIN"))
        }
    }

    @Test func `flags reach the configuration`() throws {
        let words = [
            "serve", "--config", "f", "--listen", "l", "--advertise", "a", "--zone", "z", "--env",
            "e", "--host", "h", "--node", "n1", "--node", "n2", "--admin", "", "--loops", "3",
        ]
        let command = try #require(DiscoveryCommand.parseAsRoot(words) as? ServeCommand)
        #expect(command.config == "f")
        #expect(
            command.flags
                == ConfigurationFlags(
                    listen: "l", advertise: "a", admin: "", zone: "z", env: "e", host: "h",
                    nodes: ["n1", "n2"], loops: 3))
    }

    @Test func `several apps are separated by spaces or commas, and each counts once`() throws {
        let words = ["fetch", "a,b", "c", "a"]
        let command = try #require(DiscoveryCommand.parseAsRoot(words) as? FetchCommand)
        #expect(command.apps.appIDs == ["a", "b", "c"])
    }

    @Test func `a program has its own arguments behind the dashes`() throws {
        let words = [
            "run", "demo.hello", "--addr", "http://h:1", "--grace", "2s", "--", "ls", "--appid",
        ]
        let command = try #require(DiscoveryCommand.parseAsRoot(words) as? RunCommand)
        #expect(command.instance.app.appID == "demo.hello")
        #expect(command.grace.milliseconds == 2_000)
        #expect(command.program == ["ls", "--appid"])
    }

    @Test func `what changed in a list is told instance by instance`() throws {
        func data(_ instances: String) throws -> JSONMap<API.App> {
            let text = #"{"a":{"instances":{"z":[\#(instances)]},"latest_timestamp":1}}"#
            return try JSONMap(json: try JSONTree.read(Array(withNames(text).utf8).span, "it"))
        }
        func instance(_ host: String, _ weight: Int) -> String {
            #"{"hostname":"\#(host)","status":1,"addrs":["http://h:1"],"#
                + #""version":"","metadata":{"weight":"\#(weight)"}}"#
        }
        var changes = ListChanges()
        #expect(
            changes.lines(try data(instance("h1", 1) + "," + instance("h2", 1))) == [
                "+ a  z  h1  http://h:1 weight=1", "+ a  z  h2  http://h:1 weight=1",
            ])
        #expect(
            changes.lines(try data(instance("h1", 2))) == [
                "- a  z  h2", "~ a  z  h1  http://h:1 weight=2",
            ])
        #expect(changes.lines(try data("")) == ["- a  z  h1"])
        let marked = instance("h1", 1).replacing(
            #""weight""#,
            with: #""discovery.consul":"{}","discovery.lease":"5s","discovery.run":"f0","weight""#)
        #expect(
            changes.lines(try data(marked)) == [
                "+ a  z  h1  http://h:1 discovery.lease=5s weight=1"
            ])
    }

    @Test(arguments: [
        ["serve", "--loops", "x"], ["fetch"], ["cancel"],
        ["run", "a", "--addr", "http://h:1", "--grace", "2", "--", "ls"],
        ["serve", "--frobnicate"], ["check-config"], ["x"],
    ])
    func `wrong usage exits with 64`(_ words: [String]) {
        #expect(Parsed(words).ending?.code == .validationFailure)
    }

    @Test func `check-config exits with 1 when something is wrong`() throws {
        let command = try #require(
            DiscoveryCommand.parseAsRoot(["check-config", "no-such.toml"]) as? CheckConfigCommand)
        #expect(throws: ExitCode.failure) { try command.run() }
    }
}
