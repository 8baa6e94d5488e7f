import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// gzip and deltas, with real clients.
    @Suite(.serialized) struct LargeListTests {
        /// Both responses, of one state of the registry. `fetch/all` shows when the node has
        /// renewed its own instance, which it does every 30 s.
        private func responses(to target: String, at node: NodeProcess) throws
            -> (zipped: HTTPReply, plain: HTTPReply)
        {
            var before = try node.get(target)
            for _ in 0..<2 {
                let zipped = try node.get(target, ["Accept-Encoding: gzip"])
                let plain = try node.get(target)
                if plain.body == before.body { return (zipped, plain) }
                before = plain
            }
            throw Failure("the response to \(target) keeps changing")
        }

        /// The large ones are compressed away from the loop.
        @Test(arguments: [10, 100])
        func `a client that offers gzip gets the same bytes in one member`(count: Int) throws {
            let node = try NodeProcess()
            for app in ["demo.app", "other"] { try node.registerPadded(count, app: app) }
            for target in [
                "polls?env=dev&appid=demo.app&latest_timestamp=0", "fetch/all",
                "polls?env=dev&appid=demo.app,none,other&latest_timestamp=0,0,0",
            ] {
                let (zipped, plain) = try responses(to: "/discovery/\(target)", at: node)
                #expect(
                    zipped.header("Content-Encoding") == "gzip"
                        && plain.header("Content-Encoding") == nil)
                #expect(
                    try Gunzip(zipped.body).bytes == plain.body
                        && zipped.body.count < plain.body.count / 10)
            }
        }

        /// Defect: the cursors made the request too long.
        @Test func `watch holds a poll for 200 apps`() throws {
            let node = try NodeProcess()
            let apps = (100..<300).map { "shop.backend.service-\($0)" }
            for app in apps { #expect(try node.register("h", [("appid", app)]).code == 0) }
            let watch = try Command.start(["watch", "--env", "dev"] + apps, node)
            #expect(try node.holds(1) && !watch.errors.text.contains("trying again"))
        }

        @Test func `a small body is never compressed`() throws {
            let node = try NodeProcess()
            try node.registerPadded(2)
            let reply = try node.get(NodeProcess.fetch("demo.app"), ["Accept-Encoding: gzip"])
            #expect(try reply.header("Content-Encoding") == nil && reply.code == 0)
        }
    }
}
