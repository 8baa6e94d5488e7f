import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite(.serialized, .alsoThroughForwarder) struct EnvoyTests {
        private static let path = "/v3/discovery:endpoints"
        private let node: NodeProcess

        init() throws { node = try NodeProcess("[envoy]\nenabled = true") }

        private func ask(_ name: String, zone: String = "") throws -> JSON {
            try post(name, zone: zone).json
        }

        private func post(_ name: String, zone: String = "", version: String = "") throws
            -> HTTPReply
        {
            let body =
                #"{"version_info":"\#(version)","resource_names":["\#(name)"],"#
                + #""node":{"locality":{"zone":"\#(zone)"}}}"#
            return try node.post(Self.path, body, ["x-envoy-expected-rq-timeout-ms: 400"])
        }

        /// `ZONE/WEIGHT HOST:PORT/WEIGHT`
        private func endpoints(_ response: JSON) throws -> [String] {
            try response["resources"][0]["endpoints"].list.flatMap { group in
                try group["lbEndpoints"].list.map { member in
                    let socket = try member["endpoint"]["address"]["socketAddress"]
                    return try
                        "\(group["locality"]["zone"].string)/\(group["loadBalancingWeight"].int) "
                        + "\(socket["address"].string):\(socket["portValue"].int)/"
                        + "\(member["loadBalancingWeight"].int)"
                }
            }
        }

        @Test func `zone, env and scheme choose the endpoints, and links are left out`() throws {
            let instances = [
                ("a", [("addrs", "http://10.0.0.1:80,grpc://[::1]:90")]),
                ("b", [("addrs", "http://[fe80::1%eth0]:80")]),
                ("c", [("zone", "sh002")]),
                ("d", [("env", "uat"), ("addrs", "tcp://10.0.0.4:1")]),
            ]
            for (host, fields) in instances { #expect(try node.register(host, fields).code == 0) }
            #expect(try endpoints(ask("demo.app")) == ["sh001/10 10.0.0.1:80/10"])
            #expect(try endpoints(ask("demo.app?scheme=grpc")) == ["sh001/10 ::1:90/10"])
            #expect(try endpoints(ask("demo.app", zone: "sh002")) == ["sh002/10 10.0.0.1:80/10"])
            #expect(try endpoints(ask("demo.app?scheme=grpc", zone: "sh002")).count == 1)
            #expect(try endpoints(ask("uat/demo.app")) == ["sh001/10 10.0.0.4:1/10"])
            #expect(try ask("uat/none")["resources"][0]["clusterName"].string == "uat/none")
        }

        @Test func `the sum of the weights fits into 32 bits`() throws {
            for host in ["a", "b", "c"] {
                let address = ("addrs", "http://[::\(host)]:80")
                let weight = ("metadata", #"{"weight":"2000000000"}"#)
                #expect(try node.register(host, [address, weight]).code == 0)
            }
            #expect(
                try endpoints(ask("demo.app")).first == "sh001/1999999998 ::a:80/666666666")
        }

        @Test func `a request is held, and gets 304 before Envoy gives up`() throws {
            #expect(try node.register("a").code == 0)
            let first = try ask("demo.app")
            #expect(try first["typeUrl"].string == first["resources"][0]["@type"].string)
            let version = try first["versionInfo"].string
            var status = 0
            let time = try seconds { status = try post("demo.app", version: version).status }
            #expect(time >= 0.3 && status == 304)
            #expect(try node.register("b", [("addrs", "http://10.0.0.2:80")]).code == 0)
            #expect(try endpoints(post("demo.app", version: version).json).count == 2)
        }

        @Test(arguments: [
            "", "[]", #"{"resource_names":["a","b"]}"#, #"{"resourceNames":["a?x"]}"#,
            #"{"resource_names":["dev/"]}"#, #"{"resource_names":["\u0001"]}"#,
        ])
        func `a wrong request is refused`(body: String) throws {
            #expect(try node.post(Self.path, body).status == 400)
        }
    }
}
