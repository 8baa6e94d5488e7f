import DiscoveryCore
import DiscoveryHTTP
import Foundation
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct PendingAuditTests {
    @Test func `each operation gets one line, with the first thing known of its end`() throws {
        let folder = try TemporaryFolder()
        let log = AuditLog(path: folder.path(of: "audit.log"), logger: silentLogger)
        do {
            let audit = PendingAudit(log)
            let tickets = (0..<4).map { Ticket(rawValue: $0) }
            let drain = DrainRequest(env: [97], appid: [97], zone: [], hostname: [97], length: 1)
            for ticket in tickets {
                audit.begin(
                    .drain(drain), by: Caller(source: .local(1), address: "::1"), for: ticket)
            }
            audit.end(tickets[0], .finished(.done()))
            audit.end(tickets[1], .finished(.refused(.overloaded, "full")))
            audit.end(tickets[2], .abandoned)
            audit.end(tickets[2], .unknown)
        }
        log.flush()
        struct Line: Decodable { let fields: [String: String] }
        #expect(eventually { folder.text("audit.log").split(separator: "\n").count == 4 })
        let lines = try folder.text("audit.log").split(separator: "\n").map {
            try JSONDecoder().decode(Line.self, from: Data($0.utf8)).fields
        }
        #expect(lines.map { $0["outcome"] } == ["done", "refused", "abandoned", "unknown"])
        #expect(lines.map { $0["code"] } == [nil, "-503", nil, nil])
    }
}
