import DiscoveryCore
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import Foundation
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryDNS
@testable import DiscoveryEnvoy
@testable import DiscoveryEureka
@testable import DiscoveryServer

/// Damages valid input. What a parser takes must give instances that all protocols can write.
@Suite struct ForeignFuzzTests {
    private let seed = Seed("FOREIGN_FUZZ_SEED")
    private let context = ProtocolContext(id: NodeID(1), node: NodeSettings(), wire: WireSettings())

    private static let pieces = [
        "\"", "{", "}", "[", "]", "<", ">", "&", "\\u0000", "\\n", "\\ud800", "null", "-1", "1e99",
        "99999999999999999999", "é", "@", "$", ":", "/", " ", "&#1;", "<![CDATA[", "<!DOCTYPE a>",
        "0s",
    ].map(bytes)

    /// `take` returns whether the input was accepted.
    private func fuzz(_ samples: [[UInt8]], _ take: ([UInt8]) throws -> Bool) throws {
        for sample in samples { #expect(try take(sample)) }
        var (random, rounds, accepted) = (seed.generator, 0, 0)
        for _ in FuzzBudget(rounds: 1_500) {
            var input = samples[rounds % samples.count]
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let start = Int.random(in: 0...input.count, using: &random)
                let range = start..<min(input.count, start + Int.random(in: 0...4, using: &random))
                let piece = Self.pieces[Int.random(in: Self.pieces.indices, using: &random)]
                let byte = UInt8.random(in: 0...255, using: &random)
                input.replaceSubrange(
                    range, with: [[], piece, [byte]][Int.random(in: 0...2, using: &random)])
            }
            rounds += 1
            if try take(input) { accepted += 1 }
        }
        #expect(accepted > rounds / 50 && accepted < rounds, "\(seed)")
    }

    @Test func `damaged requests of xDS give subscriptions and whole responses, or a reason`()
        throws
    {
        let node = XDSMessages.node(zone: "z", metadata: ["discovery.env": "uat"])
        let samples = [XDSMessages.listener, XDSMessages.cluster, XDSMessages.endpoints].map {
            XDSMessages.request(
                $0, ["a", "e/b?scheme=x", "*"], node: node, version: "9", error: "no")
        }
        let response = Response(ResponseHead(resourcesOf: 7, digest: 1), SharedBody([8, 1]))
        try fuzz(samples) { input in
            let stream = AggregatedStream(.init(context.node))
            do throws(Rejection) {
                var open: Set<[UInt8]> = []
                for message in [input] + samples {
                    let request = try stream.decode(message.span)
                    open = open.subtracting(request.ended).union(request.begun.map(\.name))
                    for each in request.begun { _ = stream.take(response, for: each.name) }
                }
                let messages = Array(AnyIterator(stream.nextMessage).prefix(20))
                #expect((4...5).contains(messages.count) && open.count == 3, "\(seed)")
                return true
            } catch {
                #expect(!error.message.isEmpty)
                return false
            }
        }
    }

    /// Registers at a node, and reads the app in every form.
    private func accepts(_ decode: () throws -> Decoded) throws -> Bool {
        var batch = Batch()
        let registration: Registration
        let now = Moment(wall: .epoch + TimeSpan.day, monotonic: 0)
        var node = Node(settings: context.node, id: context.id, seed: 1, now: now)
        do {
            var first = try decode()
            if case .logging(_, let next) = first { first = next }
            guard case .lookup(let lookup, let then) = first,
                case let found = node.lookUp(lookup, admits: { _ in true }),
                case .operation(.register(let decoded), _) = try then(found, &batch)
            else { throw Failure("no register, \(seed)") }
            registration = decoded
        } catch let rejection as Rejection {
            #expect(!rejection.message.isEmpty)
            return false
        }
        var effects: [Effect] = []
        let query = Query(.apps(batch.store(apps: [(registration.key.app, 0)]), .anyStatus))
        batch.inputs = [
            .requested(RequestID(1), .register(registration)),
            .requested(RequestID(2), .query(query)),
        ]
        node.step(batch, at: now, effects: &effects)
        for case .answer(RequestID(2), .apps(let views, _)) in effects where !views.isEmpty {
            try read(views[0])
            return true
        }
        return false
    }

    private func read(_ view: AppView) throws {
        func text(_ encoder: some ResponseEncoder) throws -> [UInt8] {
            bytes(
                try Responder.encode(
                    .apps([view]), with: AnyEncoder(encoder), in: MemoryBudget(bytesMax: .max)
                ).body.text)
        }
        let consul = ConsulList(
            kind: .health, versions: ListVersions(), zone: bytes("sh001"), isOnlyZone: false)
        for json in [try text(consul), try text(EurekaList(kind: .app, format: .json))] {
            _ = try JSONSerialization.jsonObject(with: Data(json))
        }
        let xml = try text(EurekaList(kind: .app, format: .xml))
        #expect(
            try XMLReader.read(xml.span, valuesMax: .max)["application"]["instance"] != .null,
            "\(seed)")
        for isConsul in [false, true] {
            let targets = DNSCache(ownZone: []).targets(in: view, DNSSelection(isConsul: isConsul))
            #expect(try #require(targets).services.count <= 1, "\(seed)")
        }
    }

    @Test func `fuzzed services of Consul`() throws {
        let sample = """
            {"ID":"web:1","Name":"web","Tags":["a=1"],"Address":"::1","Port":80,"Meta":{"k":"v"},
            "Weights":{"Passing":3,"Warning":1},"tagged_addresses":{"g":{"Address":"grpc://h:1",
            "Port":1}},
            "Check":{"TTL":"1.5s"},"Checks":[{"HTTP":"https://[::1]:1/a?b","Interval":1000,
            "Header":{"A":["b"]},"DeregisterCriticalServiceAfter":"9h"},{"TCP":":1",
            "Interval":"1s"}]}
            """
        let agent = ConsulAgent(
            caller: ConsulCaller(address: "10.0.0.1", query: Parameters(), context),
            rule: ConsulIDRule())
        try fuzz([bytes(sample)]) { input in
            try accepts { try agent.register(ConsulObject(ConsulObject.tree(input.span), at: "")) }
        }
    }

    @Test func `fuzzed instances of Eureka`() throws {
        let json = """
            {"instance":{"instanceId":"h:1","hostName":"host","app":"A","ipAddr":"10.0.0.1",
            "status":"UP",
            "port":{"$":80,"@enabled":"true"},"dataCenterInfo":{"name":"Amazon",
            "metadata":{"ami":"x"}},
            "leaseInfo":{"durationInSecs":9},"metadata":{"key":"value"},"lastDirtyTimestamp":"12"}}
            """
        let xml = """
            <?xml version="1.0"?><instance><hostName>some-host</hostName><app>A</app>
            <ipAddr>10.0.0.1</ipAddr>
            <port enabled="true">80</port><dataCenterInfo class="a"><name>MyOwn</name>
            </dataCenterInfo>
            <metadata><key>a value &amp; more</key></metadata><vipAddress>a,b</vipAddress>
            </instance>
            """
        try fuzz([bytes(json), bytes(xml)]) { input in
            try accepts {
                try EurekaWrites(context: context).register(
                    Parameters([("app", "a")]), body: input.span)
            }
        }
    }

    @Test func `only a caller from the internet gets less than it offers`() {
        let query: [UInt8] =
            [1, 2, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1, 0, 0, 1, 0, 1] + [
                0, 0, 41, 32, 0, 0, 0, 0, 0, 0, 0,
            ]
        let counts = [DNSWriter.Transport.datagram, .privateDatagram].map { transport in
            guard let question = DNSQuestion(query.span) else { return 0 }
            var writer = DNSWriter([], for: question, over: transport, isSample: false, .init())
            while writer.add([10, 0, 0, 1], type: DNSType.a, to: .answer) {}
            return writer.finish(.noError).count
        }
        #expect(counts == [1_228, 8_188])
    }

    @Test func `fuzzed queries of DNS`() throws {
        let codec = DNSCodec(DNSSettings(servesConsul: true), node: context.node, seed: 1)
        let names = [
            "_http._tcp.a.b.app.z.zone.e.env.discovery", "7f000001.addr.discovery",
            "t.a.b.service.z.consul",
            "_a._tcp.z.dc.consul", "discovery", "10.0.0.1.node.z.consul",
        ]
        let samples = names.map { name -> [UInt8] in
            let (header, opt): ([UInt8], [UInt8]) = (
                [1, 2, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1], [0, 0, 41, 2, 0, 0, 0, 0, 0, 0, 0]
            )
            return header + (DNSHost.wire(name: name) ?? []) + [0, 1, 0, 1] + opt
        }
        try fuzz(samples) { input in
            guard let exchange = codec.decode(input.span, isStream: false, from: .internet) else {
                return false
            }
            if exchange.need != nil { exchange.take(.noApp(isSuffix: false)) }
            var response: [UInt8] = []
            let code = exchange.encode(into: &response)
            #expect(response.starts(with: input.prefix(2)) && response[2] >= 0x80, "\(seed)")
            #expect(response.count <= 512 && exchange.need == nil)
            #expect(codec.decode(response.span, isStream: false, from: .internet) == nil)
            return code == .outcome(0) || code == .outcome(-404)
        }
    }
}
