import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite(.alsoThroughForwarder) struct PrometheusTargetTests {
        private let path = "/prometheus/targets"

        @Test func `a failure has the HTTP status of its cause`() throws {
            let young = try NodeProcess("enableprotect = true\n")
            for query in ["", "?env=dev&appid=demo.app"] {
                #expect(try young.get(path + query).status == 503)
            }
            #expect(
                try young.get(path + "?env=" + String(repeating: "e", count: 300)).status == 400)
        }

        @Test func `a port for metrics is the target, with its own scheme`() throws {
            let node = try NodeProcess()
            let addresses = ["http://10.0.0.1:80", "metrics+https://10.0.0.1:70"]
            let form =
                "env=dev&zone=z&appid=a&hostname=h&status=1"
                + addresses.map { "&addrs=" + $0.replacing("+", with: "%2B") }.joined()
            #expect(try node.post("/discovery/register", form).code == 0)
            for (query, port, scheme) in [
                ("", 70, "https"), ("?scheme=https", 70, "https"), ("?scheme=http", 80, "http"),
            ] {
                let text = try node.get(path + query).text
                #expect(text.contains(#"["10.0.0.1:\#(port)"]"#), "\(query)")
                #expect(text.contains(#""__scheme__":"\#(scheme)""#), "\(query)")
            }
        }

        @Test func `one app needs only its own ACL, and has the targets of the whole list`() throws
        {
            let guarded = try GuardedNode(rights: "[others]\nread = [\"dev/demo.*\"]\n")
            let (node, all) = (guarded.node, ["Discovery-Token: \(GuardedNode.clusterToken)"])
            for (host, changes) in [
                ("h1", []), ("h2", [("status", "2")]), ("h3", [("zone", "sh002")]),
                ("h4", [("env", "uat")]),
            ] {
                #expect(
                    try node.post("/discovery/register", Form.register(host, changes), all).code
                        == 0)
            }
            for (filter, count) in [("", 3), ("&zone=sh002", 1), ("&scheme=grpc", 0)] {
                let one = try node.get(path + "?env=dev&appid=demo.app" + filter)
                #expect(try one.status == 200 && one.json.list.count == count)
                #expect(try one.text == node.get(path + "?env=dev" + filter, all).text)
            }
            #expect(try node.get(path + "?env=dev&appid=demo.none").text == "[]")
            for query in ["", "?env=dev", "?env=uat&appid=demo.app"] {
                #expect(try node.get(path + query).status == 403)
            }
        }
    }
}
