import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryWire

/// Crash reports and the results of checks, in messages and in the store.
@Suite struct CrashReportCodingTests {
    private let cancel: Record
    private let report: CrashReport
    private let crashReport: Record

    init() throws {
        let key = try #require(InstanceKey(env: [101], appid: [97], zone: [122], hostname: [104]))
        cancel = Record(key: key, version: 5, kind: .cancelled)
        let health = Health(
            .critical, reason: .portRefuses(1), observer: Array("n:1".utf8), since: 8)
        report = CrashReport(health: health, registered: 1, age: 9)
        crashReport = Record(
            key: key.health, version: 7, kind: .crash(report), origin: health.observer, age: 9)
    }

    @Test func `a message of 2.0 has no flag, and its crash report no version`() throws {
        var bytes: [UInt8] = [Schema.version]
        bytes.append(Schema.Request.changes) { out in
            out.append(Schema.Changes.records) { out in
                out.append(Schema.Record.key, bytes: cancel.key.packed)
                out.append(Schema.Record.age, varint: UInt64(9))
                out.append(Schema.Record.origin, text: report.health.observer)
                out.append(Schema.Record.crash) {
                    $0.append(Schema.Crash.reason, text: report.health.reason.text)
                }
            }
        }
        var old = report
        (old.health.since, old.registered) = (.zero, .epoch)
        guard case .changes(let changes) = try ExchangeReader.exchange(bytes.span) else {
            throw Rejection("the message is of another kind")
        }
        #expect(!changes.endsCrashReports && changes.records.map(\.kind) == [.crash(old)])
    }

    @Test func `a message has a crash report`() throws {
        var (changes, bytes) = (Changes(isSameZone: true), [UInt8]())
        changes.records = [crashReport, cancel]
        ExchangeWriter.append(.changes(changes), to: &bytes)
        #expect(try ExchangeReader.exchange(bytes.span) == .changes(changes))
    }

    @Test func `a message has the events of health`() throws {
        let events = Event.Kind.allCases.map {
            Event(kind: $0, key: cancel.key, version: 1, time: 2)
        }
        var bytes: [UInt8] = []
        ExchangeWriter.append(.events(events), to: &bytes)
        #expect(try ExchangeReader.reply(bytes.span) == .events(events))
    }

    @Test func `the store has check results, crashes, sources and lasting tombstones`() throws {
        let content = InstanceContent(region: [], version: [], addrs: [[97]], metadata: [])
        let plain = Record.State(
            content: try #require(content), status: .up, registered: 1, upSince: 2)
        var (state, lasting) = (plain, cancel)
        state.source = Array(1...16)
        state.health = Health(.warning, reason: Reason(text: [114]), observer: [110], since: 8)
        lasting.isLasting = true
        var withPort = plain
        withPort.openPort = OpenPort(address: 0, source: Array(1...16))
        withPort.crash = report
        let records = [state, withPort].map {
            Record(key: cancel.key, version: 3, kind: .instance($0))
        }
        for record in records + [lasting] {
            let bytes = StoredRecord.bytes(of: record)
            #expect(try StoredRecord.record(bytes, in: .v2, WireLimits()) == record)
        }
    }

    @Test func `a stored record with field 12, a flag of earlier releases, is read`() throws {
        let content = InstanceContent(region: [], version: [], addrs: [[97]], metadata: [])
        let state = Record.State(
            content: try #require(content), status: .up, registered: 1, upSince: 2)
        let record = Record(key: cancel.key, version: 3, kind: .instance(state))
        var fields = Array(StoredRecord.bytes(of: record).dropFirst(8))
        fields.append(contentsOf: [12 << 3, 1])
        let checksum: UInt64 = ByteHash.common.wide(fields.span)
        var bytes: [UInt8] = []
        for shift in stride(from: 56, through: 0, by: -8) {
            bytes.append(UInt8(truncatingIfNeeded: checksum >> shift))
        }
        #expect(try StoredRecord.record(bytes + fields, in: .v2, WireLimits()) == record)
    }

    @Test func `a file with a crash report but without its instance is refused`() {
        let bytes = StoredRecord.bytes(of: crashReport)
        #expect(throws: Rejection.self) { try StoredRecord.record(bytes, in: .v2, WireLimits()) }
    }
}
