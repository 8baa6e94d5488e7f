import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// What is accepted from another node has to be as sound as what is accepted from a client.
extension FuzzTests {
    func check(_ exchange: Exchange) {
        switch exchange {
        case .changes(let changes):
            for renewal in changes.renewals {
                if renewal.digest == nil { checkKey(Array(changes.bytes[renewal.key.range]), 4) }
                #expect(renewal.age >= 0)
            }
            for record in changes.records { check(record) }
            for key in changes.unreadable { checkKey(key.instance.packed, 4) }
        case .compare: break
        case .zoneResults(let query): #expect(query.bytesMax >= 0 && query.after?.count ?? 0 >= 0)
        case .checkRequests(let checkRequests):
            for checkRequest in checkRequests {
                checkKey(checkRequest.key.packed, 4)
                #expect(checkRequest.ageMax ?? 0 >= 0)
            }
        case .entries(let entries):
            for entry in entries.instances { checkKey(entry.key.instance.packed, 4) }
            #expect(Set(entries.buckets).count == entries.buckets.count)
        case .events(let query):
            checkKey(query.app.packed, 2)
            checkText(query.hostname)
        case .eventSync(let positions): #expect(positions.allSatisfy { $0.number >= 0 })
        case .consumers(let filter): if case .app(let app) = filter { checkKey(app.packed, 2) }
        }
    }

    func check(_ reply: ExchangeReply) {
        switch reply {
        case .changes(let reply):
            for heard in reply.heard { #expect(heard.age >= 0) }
            for record in reply.newer { check(record) }
            for key in reply.refused { checkKey(key.instance.packed, 4) }
        case .same, .digests, .groups, .later: break
        case .zoneResults(let page): for one in page.zoneResults { checkKey(one.key.packed, 4) }
        case .checkResponses(let checkResponses):
            for response in checkResponses { checkText(response.reason.text) }
        case .entries(let differences):
            for key in differences.wanted { checkKey(key.instance.packed, 4) }
            for record in differences.records { check(record) }
        case .eventSync(let page): check(ExchangeReply.events(page.events))
        case .consumers(let page): for row in page.rows { checkText(Array(row.consumer.host.utf8)) }
        case .events(let events):
            for event in events {
                checkKey(event.key.instance.packed, 4)
                checkText(event.origin + Array(event.author.address.utf8) + event.text)
            }
        }
    }

    /// `isFromBilibili`: the age of an instance's heartbeat need not be known.
    func check(_ record: Record, isFromBilibili: Bool = false) {
        checkKey(record.key.instance.packed, 4)
        checkText(record.origin)
        #expect(isFromBilibili || record.age >= 0)
        guard let parts = record.state?.content.unpacked else { return }
        #expect(!parts.addrs.isEmpty)
        for field in [parts.region, parts.version] + parts.addrs { checkText(field) }
        for entry in parts.metadata {
            checkText(entry.key)
            checkText(entry.value)
        }
        let again = InstanceContent(
            region: parts.region, version: parts.version, addrs: parts.addrs,
            metadata: parts.metadata)
        #expect(again == record.state?.content)
    }
}
