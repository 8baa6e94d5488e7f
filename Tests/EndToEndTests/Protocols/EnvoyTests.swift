import TestSupport
import Testing

extension SideBySideTests {
    @Suite(.serialized) struct EnvoyTests {
        private static let path = "/v3/discovery:endpoints"
        private let node: NodeProcess

        init() throws { node = try NodeProcess("[envoy]\nenabled = true") }

        private func ask(_ name: String, zone: String = "", version: String = "") throws -> JSON {
            let body =
                #"{"version_info":"\#(version)","resource_names":["\#(name)"],"#
                + #""node":{"locality":{"zone":"\#(zone)"}}}"#
            return try node.post(Self.path, body, ["x-envoy-expected-rq-timeout-ms: 400"]).json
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

        @Test func `zone, env and scheme choose the endpoints, and names are left out`() throws {
            let instances = [
                ("a", [("addrs", "http://10.0.0.1:80,grpc://[::1]:90")]),
                ("b", [("addrs", "http://name:80,http://[fe80::1%eth0]:80")]),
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
                #expect(
                    try node.register(host, [("metadata", #"{"weight":"2000000000"}"#)]).code == 0)
            }
            #expect(
                try endpoints(ask("demo.app")).first == "sh001/1999999998 10.0.0.1:80/666666666")
        }

        @Test func `a request is held, and gets the same list before Envoy gives up`() throws {
            #expect(try node.register("a").code == 0)
            let version = try ask("demo.app")["versionInfo"].string
            var listed: [String] = []
            let time = try seconds { listed = try endpoints(ask("demo.app", version: version)) }
            #expect(time >= 0.3 && listed.count == 1)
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
