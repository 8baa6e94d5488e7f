import TestSupport
import Testing

@testable import DiscoveryBilibiliNodes
@testable import DiscoveryCore
@testable import DiscoveryWire

/// What this node sends to others: the bytes that bilibili nodes were recorded to send each other.
/// Our own reader takes each for what it was.
@Suite struct PeerRequestTests {
    private static let stamp: RecordVersion = 1_700_000_000_123_456_789

    private func write(_ action: BilibiliWrite.Action, isSameZone: Bool = true) throws
        -> BilibiliWrite
    {
        let key = try #require(
            InstanceKey(
                env: bytes("dev"), appid: bytes("cap.a"), zone: bytes("sh001"),
                hostname: bytes("h1")))
        return BilibiliWrite(
            key: key, region: bytes("sh"), version: Self.stamp, action: action,
            isSameZone: isSameZone)
    }

    private func state(
        region: String = "sh", status: InstanceStatus = .up,
        metadata: [(String, String)] = [("a", "b c"), ("w", "<10>")]
    ) throws -> Record.State {
        let content = try #require(
            InstanceContent(
                region: bytes(region), version: bytes("v1"),
                addrs: [bytes("http://a:1"), bytes("grpc://b:2")],
                metadata: metadata.map { entry($0.0, $0.1) }))
        return Record.State(content: content, status: status, registered: 1, upSince: 2)
    }

    /// The form that is posted to `target`.
    private func form(_ write: BilibiliWrite, to target: String) -> String {
        let message = PeerRequestWriter.write(.write(write))
        #expect(message.isPost && message.contentType == "application/x-www-form-urlencoded")
        #expect(message.target == target)
        return text(message.body)
    }

    // MARK: Golden bytes

    @Test func `nodes and fetch all are GETs without a query`() {
        for (content, target) in [
            (PeerRequest.Content.nodes, "/discovery/nodes"), (.fetchAll, "/discovery/fetch/all"),
        ] {
            #expect(
                PeerRequestWriter.write(content)
                    == PeerMessage(isPost: false, target: target, contentType: nil, body: []))
        }
    }

    @Test func `an exchange is a POST of its bytes`() {
        let message = PeerRequestWriter.write(.exchange(.compare(digest: 1)))
        #expect(
            message
                == PeerMessage(
                    isPost: true, target: "/discovery/exchange",
                    contentType: "application/octet-stream",
                    body: ExchangeTests.hex("02 1209 09 0100000000000000")))
    }

    /// As recorded but for the addresses, which a bilibili node joins by a comma and then takes for
    /// one.
    @Test func `a registration is sent as bilibili nodes send it, with its addresses apart`() throws
    {
        #expect(
            form(try write(.register(state())), to: "/discovery/register")
                == "addrs=http%3A%2F%2Fa%3A1&addrs=grpc%3A%2F%2Fb%3A2&appid=cap.a"
                + "&dirty_timestamp=1700000000123456789&env=dev&from_zone=true&hostname=h1"
                + "&latest_timestamp=1700000000123456789&metadata=%7B%22a%22%3A%22b+c%22%2C%22w%22"
                + "%3A%22%5Cu003c10%5Cu003e%22%7D&reg_timestamp=1&region=sh&replication=true"
                + "&status=1&version=v1&zone=sh001")
    }

    @Test func `a registration says the instance's own region and status`() throws {
        let far = try write(.register(state(region: "bj", status: .waiting)), isSameZone: false)
        let sent = form(far, to: "/discovery/register")
        #expect(sent.contains("&region=bj&replication=false&status=2&"))
    }

    @Test func `metadata is an object even if there is none`() throws {
        let sent = form(try write(.register(state(metadata: []))), to: "/discovery/register")
        #expect(sent.contains("&metadata=%7B%7D&"))
    }

    @Test func `a renewal is sent as bilibili nodes send it`() throws {
        #expect(
            form(try write(.renew), to: "/discovery/renew")
                == "appid=cap.a&dirty_timestamp=1700000000123456789&env=dev&from_zone=true"
                + "&hostname=h1&region=sh&replication=true&zone=sh001")
    }

    /// `dirty_timestamp` is the addition.
    @Test func `a deregistration is sent as bilibili nodes send it, with its version`() throws {
        #expect(
            form(try write(.cancel, isSameZone: false), to: "/discovery/cancel")
                == "appid=cap.a&dirty_timestamp=1700000000123456789&env=dev&from_zone=true"
                + "&hostname=h1&latest_timestamp=1700000000123456789&region=sh"
                + "&replication=false&zone=sh001")
    }

    // MARK: Round trips

    private func reread(_ content: PeerRequest.Content) throws -> Reading {
        let message = PeerRequestWriter.write(content)
        let found = Route.allCases.first { bytes($0.path) == bytes(message.target) }
        let route = try #require(found)
        #expect(route.isPost == message.isPost)
        var sent = Request(route)
        sent.body = message.body
        sent.type = message.contentType
        return try read(sent)
    }

    @Test func `random writes are read back as they were`() throws {
        FuzzTests.tellSeed()
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in 0..<1_000 {
            let write = values.write()
            let sender: Sender = write.isSameZone ? .ownZone : .otherZone
            let reading = try reread(.write(write))
            switch write.action {
            case .register(let state):
                let registration = try #require(reading.registration)
                #expect(registration.key == write.key && registration.version == write.version)
                #expect(registration.content == state.content)
                #expect(registration.status == state.status && registration.sender == sender)
            case .renew:
                let renewal = try #require(reading.renewal)
                #expect(Array(reading.batch.bytes[renewal.key.range]) == write.key.packed)
                #expect(renewal.version == write.version && renewal.sender == sender)
            case .cancel:
                let cancellation = try #require(reading.cancellation)
                #expect(Array(reading.batch.bytes[cancellation.key.range]) == write.key.packed)
                #expect(cancellation.version == write.version && cancellation.sender == sender)
            }
        }
    }

    @Test func `reads and random exchanges are read back as they were`() throws {
        FuzzTests.tellSeed()
        guard case .nodes = try reread(.nodes).operation,
            case .everything = try reread(.fetchAll).query?.scope
        else {
            Issue.record("not read back")
            return
        }
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in 0..<100 {
            let exchange = values.exchange()
            guard case .exchange(exchange) = try reread(.exchange(exchange)).operation
            else {
                Issue.record("not read back: \(exchange)")
                continue
            }
        }
    }
}
