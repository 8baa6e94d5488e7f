import DiscoveryWire
import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// A command exits with 0 only if its output and its files are whole.
    @Suite struct FalseSuccessTests: RunsCommandLines {
        private let folder: TemporaryFolder
        private var acl: String { folder.path(of: "acl.toml") }

        init() throws {
            folder = try TemporaryFolder()
            try folder.write("acl.toml", GuardedNode.table("shop", token: "first"))
        }

        /// In `script`, `$0` is the program and `$1` the ACL file.
        private func shell(_ script: String) throws -> (ending: ChildProcess.Ending, errors: String)
        {
            let child = try ChildProcess(
                "/bin/sh", ["-c", script, try ChildProcess.discovery(), acl])
            return (child.waitForEnd(within: 20), child.errors.text)
        }

        @Test(arguments: ["--json >/dev/full", "2>/dev/full"])
        func `a token that cannot be shown does not stay in the file`(output: String) throws {
            let before = folder.text("acl.toml")
            #expect(try shell(#""$0" token new shop --file "$1" \#(output)"#).ending == .exited(4))
            #expect(folder.text("acl.toml") == before)
        }

        @Test(arguments: ["check-config /dev/null --json", "token new shop --write dev/a"])
        func `output that cannot be written is a failure`(words: String) throws {
            let ended = try shell(#""$0" \#(words) >/dev/full"#)
            #expect(ended.ending == .exited(4))
            #expect(ended.errors.contains("cannot write to the standard output"))
        }

        @Test func `revoke names the token that stays`() throws {
            let (old, new) = (GuardedNode.digest("old"), GuardedNode.digest("new"))
            try folder.write("acl.toml", "[shop]\ntokens = [\"\(old)\", \"\(new)\"]\n")
            let ended = try Command.run([
                "token", "revoke", "shop", "--old", "--file", acl, "--json",
            ])
            let id = String(old.dropFirst("sha256:".count).prefix(8))
            #expect(ended.errors.contains("the token \(id) of shop stays valid"))
            #expect(try JSON(Array(ended.output.utf8))["kept"][0].string == id)
        }

        /// Without these capabilities, root is like a user who may write the folder.
        @Test(.enabled(if: geteuid() == 0), arguments: [true, false])
        func `a file keeps its owner and group, or stays as it is`(isWritable: Bool) throws {
            let mode: mode_t = isWritable ? 0o666 : 0o644
            try #require(unsafe chown(acl, 61_001, 61_002) == 0 && chmod(acl, mode) == 0)
            let limits = "/usr/bin/setpriv --bounding-set -chown,-dac_override"
            let ended = try shell(#"\#(limits) "$0" token revoke shop --file "$1""#)
            #expect(ended.ending == .exited(isWritable ? 0 : 4), "\(ended.errors)")
            #expect(ended.errors.contains("owner or group cannot be kept") != isWritable)
            #expect(folder.text("acl.toml").contains("sha256:") != isWritable)
            #expect(try owner(of: acl) == [61_001, 61_002])
        }

        @Test(.enabled(if: geteuid() == 0))
        func `a backup keeps the owner and group of the file that it replaces`() throws {
            let node = try NodeProcess("[registry]\nlease_seconds = 3\n")
            let file = folder.path(of: "backup")
            let words = ["backup", file, "--admin", "127.0.0.1:\(node.adminPort)"]
            try #require(try eventually { try Command.run(words).code == 0 })
            try #require(unsafe chown(file, 61_001, 61_002) == 0)
            #expect(try Command.run(words).code == 0 && owner(of: file) == [61_001, 61_002])
        }

        private func owner(of path: String) throws -> [Int?] {
            let attributes = try FileManager.default.attributesOfItem(atPath: path)
            return [.ownerAccountID, .groupOwnerAccountID].map {
                (attributes[$0] as? NSNumber)?.intValue
            }
        }

        @Test func `a node that is still filling gives no whole backup or export`() throws {
            let node = try NodeProcess()
            let file = folder.path(of: "backup")
            let saved = try run("backup \(file) --admin 127.0.0.1:\(node.adminPort)", node, code: 3)
            #expect(
                saved.contains("may lack records") && FileManager.default.fileExists(atPath: file))
            #expect(try run("export", node).contains("may still lack instances"))
            let filled = try NodeProcess("[registry]\nlease_seconds = 3\n")
            #expect(try eventually { try run("export", filled).isEmpty })
        }

        @Test func `a retired app's problem names the read, and says when it ends`() throws {
            let node = try NodeProcess()
            #expect(try node.register("h1").code == 0 && node.hostnames() == ["h1"])
            #expect(try node.cancel("h1").code == 0)
            try #require(try eventually { try Command.run(["status"], node).code == 1 })
            let problem = try node.get("/discovery/status").json["data"]["problems"][0]
            #expect(try problem["cause"].string.contains("a consumer has read it"))
            #expect(try problem["remedy"].string == "discovery consumers shows who")
            #expect(try problem["app"]["appid"].string == "demo.app")
            let text = try run("status", node, code: 1)
            #expect(text.contains(/It ends when .* nobody has read the app for 15 minutes\./))
        }

        @Test func `rules does not report the spill-over of another env`() throws {
            let node = try NodeProcess()
            for number in 0..<10 {
                let fields = [("env", "test"), ("zone", number == 0 ? "sh001" : "sh002")]
                #expect(try node.register("h\(number)", fields).code == 0)
            }
            try run("schedule set demo.app --spill-over 80 --env test", node)
            #expect(
                try eventually { try run("rules --env test", node).contains("spill over from") })
            #expect(try !run("rules --env dev", node).contains("spill over from"))
        }

        @Test(arguments: [(#"{"2":0}"#, false), (#"{"2":5}"#, true)])
        func `only a split with weights is lost on bilibili nodes`(percents: String, isLost: Bool)
            throws
        {
            let node = try CheckedService(status: 404)
            var report = API.RuleReport()
            (report.rule.kind, report.unable) = ("split", ["old:7171"])
            report.rule.percents = try JSONMap(json: try JSONTree.read(percents.utf8.span, "it"))
            var (status, member) = (API.Status(), API.Member())
            (member.address, member.isBilibili, member.isReachable) = ("old:7171", true, true)
            status.nodes = [member]
            node.answer("/discovery/split", json: #"{"code":0,"data":\#(report.tree.json)}"#)
            node.answer("/discovery/status", json: #"{"code":0,"data":\#(status.tree.json)}"#)
            let ended = try Command.run(
                ["split", "set", "a", "--to", "2=0", "--env", "dev", "--server", node.url])
            #expect(ended.code == 0 && ended.output.contains("do not follow") == isLost)
        }
    }
}
