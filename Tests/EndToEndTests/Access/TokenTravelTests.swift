import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Where the tokens of clients go.
    @Suite(.serialized) struct TokenTravelTests {
        @Test func `a node warns once of a token in its address`() throws {
            let folder = try TemporaryFolder()
            try folder.write("auth", "[others]\nwrite = [\"dev/*\"]")
            let node = try NodeProcess(
                "[auth]\nmode = \"report\"\nfile = \"\(folder.path(of: "auth"))\"")
            for scheme in ["Basic", "Basic"] {
                let reply = try node.post(
                    "/discovery/register", Form.register("a"), ["Authorization: \(scheme) eDp5"])
                #expect(try reply.code == 0)
            }
            #expect(node.stop() == .exited(0))
            #expect(node.child.errors.text.ranges(of: "x:TOKEN@node").count == 1)
        }

        @Test func `a password is the right place for the token of another registry's client`()
            throws
        {
            let folder = try TemporaryFolder()
            try folder.write("auth", GuardedNode.table("shop", token: "y"))
            let node = try NodeProcess(
                NodeProcess.foreignProtocols
                    + "[auth]\nmode = \"report\"\nfile = \"\(folder.path(of: "auth"))\"")
            let password = ["Authorization: Basic eDp5"]
            #expect(try node.eureka("a").status == 204)
            #expect(try node.send("DELETE", "/eureka/apps/DEMO.APP/a", "", password).status == 200)
            let service = #"{"Name":"demo.app"}"#
            #expect(try node.agent("service/register", service, password).status == 200)
            #expect(node.stop() == .exited(0))
            #expect(!node.child.errors.text.contains("x:TOKEN@node"))
        }
    }
}
