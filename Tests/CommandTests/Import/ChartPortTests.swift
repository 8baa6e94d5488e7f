import DiscoveryCore
import DiscoveryProtocolKit
import TestSupport
import Testing

@testable import DiscoveryCommands

/// From the ports of a Service to the port that each kind of caller gets.
struct ChartPortTests {
    struct Chart: CustomTestStringConvertible {
        let testDescription: String
        /// Each is `NAME:PORT`, perhaps with `/UDP` or `=APPPROTOCOL`.
        let ports: String
        let expected: [AddressUse: UInt16]
        let label: String?

        init(
            _ name: String, _ ports: String, main: UInt16, grpc: UInt16? = nil,
            http: UInt16? = nil, label: String? = nil
        ) {
            (testDescription, self.ports, self.label) = (name, ports, label)
            expected = [AddressUse.any: main, .grpc: grpc, .plainHTTP: http].compactMapValues(
                \.self)
        }
    }

    /// The ports of Services in public Helm charts. One needs the label that names the main port.
    static let charts = [
        Chart(
            "rabbitmq", "amqp:5672 epmd:4369 dist:25672 http-stats:15672 metrics:9419", main: 5672),
        Chart("zookeeper", "tcp-client:2181 follower:2888 tcp-election:3888", main: 2181),
        Chart("etcd", "client:2379 peer:2380", main: 2379, grpc: 2379, http: 2379),
        Chart("cassandra", "cql:9042 thrift:9160", main: 9042),
        Chart("minio", "minio-api:9000 minio-console:9001", main: 9000, http: 9000),
        Chart(
            "clickhouse", "http:8123 tcp:9000 tcp-mysql:9004 http-intersrv:9009 http-metrics:8001",
            main: 8123, http: 8123),
        Chart("nats", "tcp-client:4222 tcp-cluster:6222 tcp-monitoring:8222", main: 4222),
        Chart("qdrant", "http:6333 grpc:6334 p2p:6335", main: 6333, grpc: 6334, http: 6333),
        Chart("vault", "http:8200 https-internal:8201", main: 8200, http: 8200),
        Chart("ingress-nginx", "http:80=http https:443=https", main: 80, http: 80),
        Chart(
            "tempo",
            "tempo-prom-metrics:3100 tempo-jaeger-thrift-compact:6831/UDP grpc-tempo-jaeger:14250 "
                + "tempo-zipkin:9411 grpc-tempo-otlp:4317 tempo-otlp-http:4318", main: 4317,
            grpc: 4317, http: 4318),
        Chart(
            "loki", "http-metrics:3100 grpc:9095", main: 3100, grpc: 9095, http: 3100,
            label: "http-metrics"),
        Chart(
            "opentelemetry-collector",
            "jaeger-grpc:14250 jaeger-thrift:14268 otlp:4317 zipkin:9411", main: 4317, grpc: 14250),
        Chart("temporal", "grpc-rpc:7233 http:7243", main: 7243, grpc: 7233, http: 7243),
        Chart("elasticsearch", "http:9200 transport:9300", main: 9200, http: 9200),
        Chart("keycloakx", "http:8080 https:8443", main: 8080, http: 8080),
        Chart("jaeger", "query:16686 admin:16687", main: 16686, http: 16686),
        Chart(
            "dex", "http:5556=http https:5554=https grpc:5557=http telemetry:5558=http", main: 5554,
            grpc: 5557, http: 5556),
        Chart(
            "openfga", "grpc:8081 http:8080 playground:3000 metrics:2112", main: 8080, grpc: 8081,
            http: 8080),
        Chart("podinfo", "http:9898 grpc:9999", main: 9898, grpc: 9999, http: 9898),
    ]

    static let conventions = [
        Chart("metrics first", "web:8080 metrics:2112 dns:53/UDP", main: 8080, http: 8080),
        Chart("metrics over HTTP", "redis:6379 metrics:9121=http", main: 6379, http: 6379),
        Chart("prefixes", "http-web:8080 http-metrics:8000", main: 8080, http: 8080),
        Chart("h2c", "grpc:9090=kubernetes.io/h2c http:8080", main: 8080, grpc: 9090, http: 8080),
        Chart("h2c alone", "api:9090=kubernetes.io/h2c http:8080", main: 8080, grpc: 9090),
        Chart("HTTP/3", "https:443 http:443/UDP web:8000", main: 443, http: 8000),
        Chart("gRPC and JMX", "grpc:9090 jmx:9999", main: 9090, http: 9090),
        Chart("a low gRPC port", "http:8080 grpc-api:7000", main: 8080, grpc: 7000),
        Chart("only metrics", "http-metrics:9100", main: 9100, http: 9100),
        Chart("a number as label", "http:80 web:81", main: 81, http: 81, label: "81"),
        Chart("gRPC as label", "web:80 grpc-api:90", main: 90, http: 80, label: "grpc-api"),
        Chart("telemetry over gRPC", "http:80 telemetry:70=grpc", main: 80, grpc: 70, http: 80),
        Chart("two gRPC ports", "grpc:90 telemetry:70=grpc", main: 90, grpc: 90),
        Chart("metrics over h2c", "api:90 metrics:70=kubernetes.io/h2c", main: 90, grpc: 90),
        Chart("gRPC as HTTP", "grpc:90=http http:91", main: 90, grpc: 90, http: 91),
    ]

    private func pod(_ ports: String, label: String? = nil) throws -> WantedInstance {
        let ports = ports.split(separator: " ").map { text in
            let parts = text.split { ":/=".contains($0) }
            let declared = text.split(separator: "=").dropFirst().first ?? ""
            return #"{"name":"\#(parts[0])","port":\#(parts[1]),"appProtocol":"\#(declared)","#
                + #""protocol":"\#(text.hasSuffix("/UDP") ? "UDP" : "TCP")"}"#
        }
        let slice = try ImportRig.slice(
            SliceText.slice(
                "s", [SliceText.pod("a")], ports: "[\(ports.joined(separator: ","))]",
                mainPort: label))
        return WantedInstance(merging: slice.members.map(\.member))
    }

    @Test(arguments: [
        ("http-web:80 grpc-api:90", "http:80 grpc:90"),
        ("grpc:90=kubernetes.io/h2c", "grpc:90 h2c:90"),
        ("grpc:90=http http:91", "grpc:90 http:91 http:90"),
        ("http-metrics:70", "http:70"),
        ("http-web:80=https http-admin:81", "https:80 http-admin:81"),
        ("grpc:90 metrics:70=https", "grpc:90 metrics+https:70"),
        ("http:80 telemetry:70=grpc", "http:80 grpc:70"),
    ])
    func `only a gRPC port that is declared as HTTP has two schemes`(ports: String, ends: String)
        throws
    {
        #expect(
            try pod(ports).addresses.map { $0.replacing(/\/\/.*:/, with: "") }
                .joined(separator: " ") == ends)
    }

    @Test func `aliases leave a pod within the limit of addresses`() throws {
        let members = try ["10.0.0.1", "10.0.0.2"].flatMap { ip in
            let ports = (1...20).map {
                #"{"name":"grpc-\#($0)","port":\#($0),"appProtocol":"h2c"}"#
            }
            return try ImportRig.slice(
                SliceText.slice(
                    "s", [SliceText.pod("a", ip)], ports: "[\(ports.joined(separator: ","))]")
            ).members.map(\.member)
        }
        let addresses = WantedInstance(merging: members).addresses
        #expect(addresses.count == 64 && addresses.count { $0.hasPrefix("grpc://") } == 40)
    }

    @Test(arguments: charts + conventions)
    func `each caller gets the port that it can use`(chart: Chart) throws {
        let pod = try pod(chart.ports, label: chart.label)
        let key = try #require(InstanceKey(env: [101], appid: [97], zone: [122], hostname: [104]))
        let content = try #require(
            InstanceContent(
                region: [], version: [], addrs: pod.addresses.map { Array($0.utf8) },
                metadata: pod.metadata.map { .init($0, $1) }))
        let facts = InstanceFacts(
            Instance(key: key, content: content, status: .up, registered: 1, upSince: 1, version: 1)
        )
        for (use, port) in chart.expected {
            #expect(facts.addresses.best(for: use)?.port == port, "\(use) of \(pod.addresses)")
        }
    }
}
