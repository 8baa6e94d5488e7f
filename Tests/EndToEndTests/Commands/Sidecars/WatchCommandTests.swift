import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery watch`: changes as they come.
    @Suite(.serialized) struct WatchCommandTests {
        private static let printing = ["watch", "demo.app", "--env", NodeProcess.env]

        @Test func `every change is printed, and the list outlives the node`() throws {
            let group = try NodeGroup(["sh001"])
            let node = try group[0]
            let watch = try Command.start(Self.printing + ["--json"], node)
            #expect(try node.register("a").code == 0)
            #expect(eventually { watch.output.lines.count == 1 })
            #expect(try node.register("b").code == 0)
            #expect(eventually { watch.output.lines.count == 2 })
            let last = try #require(watch.output.lines.last)
            #expect(try JSON(Array(last.utf8))["demo.app"].hostnames == ["a", "b"])
            try group.kill(0)
            #expect(eventually { watch.errors.text.contains("trying again") })
            let again = try group.start(0)
            #expect(try again.register("c").code == 0)
            #expect(eventually(within: 15) { watch.output.lines.count >= 3 })
            #expect(eventually { watch.errors.text.hasSuffix("the registry answers again\n") })
            watch.send(SIGTERM)
            #expect(watch.waitForEnd(within: 5) == .killed(signal: SIGTERM))
        }

        @Test func `the next node is not sent the timestamps of the one that failed`() throws {
            let (first, next) = (try NodeProcess(), try BilibiliPeer())
            #expect(try first.register("a").code == 0)
            let watch = try Command.start(
                Self.printing + ["--server", "127.0.0.1:\(first.port),\(next.address)"])
            #expect(eventually { watch.output.lines.count == 1 })
            first.child.send(SIGKILL)
            // The command also reads the list of nodes, and that request may arrive first.
            #expect(eventually { next.requests.contains { $0.route == "polls" } })
            let poll = try #require(next.requests.first { $0.route == "polls" })
            #expect(poll.path.hasSuffix("&latest_timestamp=0&cursor=0"))
            watch.send(SIGTERM)
            _ = watch.waitForEnd(within: 5)
        }

        @Test func `each change has the time and what happened`() throws {
            let node = try NodeProcess()
            let watch = try Command.start(Self.printing, node)
            #expect(try node.holds(1))
            #expect(try node.register("a").code == 0)
            #expect(eventually { watch.output.lines.count == 1 })
            #expect(try node.holds(1))
            #expect(try node.cancel("a").code == 0)
            #expect(eventually { watch.output.lines.count == 2 })
            let lines = watch.output.lines.map { $0.replacing(#/^\d\d:\d\d:\d\d/#, with: "TIME") }
            #expect(
                lines == [
                    "TIME + demo.app  sh001  a  http://10.0.0.1:80 version=v1 weight=10",
                    "TIME - demo.app  sh001  a",
                ])
            watch.send(SIGTERM)
            _ = watch.waitForEnd(within: 5)
        }

        @Test func `what a node says moves no cursor`() throws {
            let node = try BilibiliPeer()
            node.answer { _ in #"{"code":-503,"message":"\u001b[2J","ttl":1}"# }
            let watch = try Command.start(
                Self.printing + ["--server", node.address])
            #expect(eventually { watch.errors.lines.count == 3 })
            watch.send(SIGTERM)
            _ = watch.waitForEnd(within: 5)
            #expect(
                watch.errors.lines == [
                    "watching demo.app in dev; Ctrl-C ends it", "the registry answered -503: ?[2J",
                    "trying again; until then the last known instances are kept",
                ])
        }

        @Test(arguments: [["--zone", "z"], ["--scheme", "grpc"], ["--pause", "1s"], ["--raw"]])
        func `what would mean nothing is refused`(_ words: [String]) throws {
            #expect(try Command.run(Self.printing + words).code == 64)
        }

        @Test func `it ends when nobody reads what it prints`() throws {
            let node = try NodeProcess()
            let program = try ChildProcess.discovery()
            let words = (Self.printing + ["--json", "--server", "127.0.0.1:\(node.port)"])
                .joined(separator: " ")
            let shell = try ChildProcess(
                "/bin/bash", ["-c", "set -o pipefail; \(program) \(words) | head -1"])
            #expect(try node.register("a").code == 0)
            #expect(eventually { shell.output.lines.count == 1 })
            var count = 0
            let hasEnded = try eventually(within: 10) {
                count += 1
                _ = try node.register("h\(100 + count)")
                return shell.waitForEnd(within: 0.05) != .none
            }
            #expect(hasEnded && shell.ending == .exited(141))
        }

        @Test func `what the registry refuses for ever ends it`() throws {
            let node = try NodeProcess()
            let ended = try Command.run(
                ["watch", String(repeating: "a", count: 256), "--env", NodeProcess.env], node)
            #expect(ended.code == 2)
            #expect(ended.errors.contains("the registry answered -400: appid "))
        }
    }
}
