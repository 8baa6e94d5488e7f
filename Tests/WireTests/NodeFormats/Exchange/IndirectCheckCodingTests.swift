import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryWire

/// Indirect checks, and what they add to a record.
@Suite struct IndirectCheckCodingTests {
    private let key: InstanceKey

    init() throws {
        key = try #require(InstanceKey(env: [101], appid: [97], zone: [122], hostname: [104]))
    }

    private func bytes(_ exchange: Exchange) -> [UInt8] {
        var bytes: [UInt8] = []
        ExchangeWriter.append(exchange, to: &bytes)
        return bytes
    }

    @Test func `requests have the bytes of the manual`() throws {
        var checkRequest = IndirectCheckRequest(key: key, signature: 7)
        (checkRequest.ageMax, checkRequest.isSuspected, checkRequest.hasNews) = (0, true, true)
        let fields: [UInt8] = [0x11, 7, 0, 0, 0, 0, 0, 0, 0, 0x18, 0, 0x20, 1, 0x28, 1]
        let start: [UInt8] = [2, 0x2A, 27, 0x0A, 25, 0x0A, 8]
        #expect(bytes(.checkRequests([checkRequest])) == start + key.packed + fields)
        let both = Exchange.checkRequests([
            checkRequest, IndirectCheckRequest(key: key, signature: .max),
        ])
        let written = bytes(both)
        #expect(try ExchangeReader.exchange(written.span) == both)
    }

    @Test func `responses have the bytes of the manual, and an unknown status says nothing`()
        throws
    {
        var response = IndirectCheckResponse(
            statuses: [.timedOut, .passing], reason: Reason(text: [120]))
        response.request = 3
        var written: [UInt8] = []
        ExchangeWriter.append(.checkResponses([response]), to: &written)
        #expect(written == [2, 0x3A, 13, 0x0A, 11, 0x08, 3, 0x12, 2, 1, 4, 0x18, 1, 0x22, 1, 120])
        written[10] = 99
        response.statuses[1] = .unable
        #expect(try ExchangeReader.reply(written.span) == .checkResponses([response]))
    }

    @Test func `a response says that its time-out came during a mass time-out`() throws {
        var response = IndirectCheckResponse(statuses: [.timedOut])
        response.isOfMassTimeout = true
        var written: [UInt8] = []
        ExchangeWriter.append(.checkResponses([response]), to: &written)
        #expect(try ExchangeReader.reply(written.span) == .checkResponses([response]))
    }

    @Test func `a record has its open port, and says that it is of a mass time-out`() throws {
        let content = InstanceContent(region: [], version: [], addrs: [[97], [98]], metadata: [])
        var state = Record.State(
            content: try #require(content), status: .up, registered: 1, upSince: 2)
        let health = Health(.critical, reason: Reason(text: [114]), observer: [110], since: 8)
        state.timeoutReport = TimeoutReport(health: health, check: 0, age: 5)
        state.timeoutReport?.isOfMassTimeout = true
        state.openPort = OpenPort(address: 1, source: Array(1...19))
        let record = Record(key: key, version: 3, kind: .instance(state))
        let stored = StoredRecord.bytes(of: record)
        #expect(try StoredRecord.record(stored, in: .v2, WireLimits()) == record)
    }

    @Test func `a response names the nodes that are missed`() throws {
        var (reply, written) = (ChangesReply(), [UInt8]())
        (reply.missed, reply.unreachableZones) = (["a:1", "b:2"], ["sh002"])
        ExchangeWriter.append(.changes(reply), to: &written)
        #expect(try ExchangeReader.reply(written.span) == .changes(reply))
    }

    @Test func `the store keeps ages, amendments and the instance of an eviction`() throws {
        let content = InstanceContent(region: [], version: [], addrs: [[97]], metadata: [])
        var state = Record.State(
            content: try #require(content), status: .up, registered: 1, upSince: 2)
        let health = Health(.critical, reason: Reason(text: [114]), observer: [110], since: 8)
        (state.health, state.healthAge) = (health, 4)
        state.timeoutReport = TimeoutReport(health: health, check: 1, age: 5)
        state.amendment = Amendment(registerVersion: 6, hasStatus: true, keys: [[119], [120]])
        var eviction = Record(key: key, version: 3, kind: .evicted)
        eviction.last = .instance(state)
        for record in [Record(key: key, version: 3, kind: .instance(state)), eviction] {
            let stored = StoredRecord.bytes(of: record)
            #expect(try StoredRecord.record(stored, in: .v2, WireLimits()) == record)
        }
    }

    @Test func `a record has its operator actions, and the heartbeat and state of each check`()
        throws
    {
        let content = InstanceContent(region: [], version: [], addrs: [[97]], metadata: [])
        var state = Record.State(
            content: try #require(content), status: .waiting, registered: 1, upSince: 2)
        var health = Health(.critical, reason: Reason(text: [114]), observer: [110], since: 8)
        health.setResults([.passing, CheckResult(.critical, health.reason)])
        (state.health, state.heartbeatAges) = (health, [0, 7])
        for version: RecordVersion in [0, 5] {
            state.actionVersions = ActionVersions(all: version)
            state.actionVersions?.isClientWaiting = version > 0
            let record = Record(key: key, version: 3, kind: .instance(state), age: 9)
            let stored = StoredRecord.bytes(of: record)
            #expect(try StoredRecord.record(stored, in: .v2, WireLimits()) == record)
        }
    }
}
