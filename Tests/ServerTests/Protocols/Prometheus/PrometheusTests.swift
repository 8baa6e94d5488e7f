import DiscoveryCore
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import Testing

@testable import DiscoveryPrometheusTargets
@testable import DiscoveryServer

/// What Prometheus is told of the instances.
struct PrometheusTests {
    private func targets(_ samples: [Sample], _ query: String = "") throws -> String {
        let query = try TargetQuery(Parameters(QueryText.pairs(query.utf8.span)), WireLimits())
        let rig = CatalogRig()
        for sample in samples { try rig.register(sample) }
        return try rig.read(.init(name: "", scope: .allCatalogs, encoder: AnyEncoder(query))).body
            .text
    }

    private func refusal(_ query: String) -> String? {
        #expect(throws: Rejection.self) { try targets([], query) }?.message
    }

    @Test func `each instance is a target with its fields as labels`() throws {
        let sample = Sample(metadata: [("weight", "10"), ("rack-no", "r\"1")])
        #expect(
            try targets([sample])
                == #"[{"targets":["1.1.1.1:80"],"labels":{"__meta_discovery_status":"up","#
                + #""__meta_discovery_env":"dev","__meta_discovery_appid":"a.b","#
                + #""__meta_discovery_zone":"sh001","__meta_discovery_hostname":"h1","#
                + #""__meta_discovery_region":"sh","__meta_discovery_version":"1","#
                + #""__meta_discovery_metadata_rack_no":"r\"1","#
                + #""__meta_discovery_metadata_weight":"10","__scheme__":"http"}}]"#)
    }

    @Test func `the question narrows the answer`() throws {
        let samples = [
            Sample(hostname: "h1"), Sample(env: "prod", hostname: "h2"),
            Sample(appid: "c.d", hostname: "h3"), Sample(zone: "sh002", hostname: "h4"),
        ]
        func hosts(_ query: String) throws -> [String] {
            let text = try targets(samples, query)
            return ["h1", "h2", "h3", "h4"].filter { text.contains("\"\($0)\"") }
        }
        #expect(try hosts("") == ["h1", "h2", "h3", "h4"])
        #expect(try hosts("env=prod") == ["h2"])
        #expect(try hosts("appid=c.d,x") == ["h3"])
        #expect(try hosts("zone=sh002&env=dev") == ["h4"])
        #expect(try hosts("scheme=ftp") == [])
        #expect(try targets([]) == "[]")
        // Defect: Prometheus asked the nodes for metrics on a port that has none.
        let node = Sample(appid: "infra.discovery")
        #expect(try targets([node]) == "[]")
        #expect(try targets([node], "appid=infra.discovery") != "[]")
    }

    @Test func `an instance may name the place of its metrics, or have none`() throws {
        let elsewhere = Sample(metadata: [("metrics", "https://10.0.0.1:9100/m")])
        let text = try targets([elsewhere])
        #expect(text.contains(#""targets":["10.0.0.1:9100"]"#))
        #expect(text.contains(#""__metrics_path__":"/m","__scheme__":"https""#))
        #expect(try targets([Sample(metadata: [("metrics", "none")])]) == "[]")
        #expect(try targets([Sample()], "scheme=grpc").contains("1.1.1.1:90"))
    }

    @Test(arguments: [
        ("http://h:1/m?format=prometheus", #""/m","__param_format":"prometheus""#),
        ("http://h:1/a%20b+c#top", #""/a b+c""#),
        ("http://h:1?b=x%26y+z&a=%22", #""/metrics","__param_a":"\"","__param_b":"x&y z""#),
        ("http://h:1/%ff?match[]=up", "\"/\u{fffd}\""),
    ])
    func `path and query of the metrics are decoded, since Prometheus encodes them`(
        address: String, labels: String
    ) throws {
        let text = try targets([Sample(metadata: [("metrics", address)])])
            .replacing(#"\u0026"#, with: "&")
        #expect(text.hasPrefix(#"[{"targets":["h:1"]"#))
        #expect(text.hasSuffix(#""__metrics_path__":\#(labels),"__scheme__":"http"}}]"#))
    }

    @Test(arguments: ["env", "zone", "scheme", "appid"])
    func `every parameter obeys the rules for names`(name: String) {
        #expect(
            refusal("\(name)=a%00&env=dev")
                == "\(name) must not contain control characters")
        let long = String(repeating: "a", count: 256)
        #expect(
            refusal("\(name)=\(long)")
                == "\(name) may have at most 255 bytes, got 256")
    }

    @Test func `an address with https is asked over TLS`() throws {
        let text = try targets([Sample(addrs: ["grpc://10.0.0.1:90", "https://10.0.0.1:443"])])
        #expect(text.contains(#""targets":["10.0.0.1:443"]"#))
        #expect(text.contains(#""__scheme__":"https""#))
        #expect(try !targets([Sample()], "scheme=grpc").contains("__scheme__"))
    }
}
