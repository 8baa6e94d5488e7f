import TestSupport
import Testing

@testable import DiscoveryCore

/// What follows from an instance's spec and conditions.
@Suite struct AvailabilityTests {
    private static func health(_ state: Health.State) -> Health {
        Health(state, reason: .portRefuses(80), observer: Array("d1:7171".utf8), since: 1)
    }

    private func instance(_ status: InstanceStatus, _ conditions: Conditions) -> Instance {
        Instance(
            key: key("a"), content: content(), status: status, registered: 1, upSince: 1,
            version: 1,
            conditions: conditions)
    }

    @Test(arguments: 0..<16)
    func `each cause takes an instance out, and all are named`(bits: Int) {
        let critical = Self.health(.critical)
        var conditions = Conditions()
        conditions.crash = bits & 2 != 0 ? critical : nil
        conditions.check = bits & 4 != 0 ? critical : nil
        conditions.isDrained = bits & 8 != 0
        let held = instance(bits & 1 != 0 ? .waiting : .up, conditions)
        let all: [Cause] = [.client, .crash(critical), .check(critical), .drain]
        #expect(
            held.availability.causes == all.indices.filter { bits >> $0 & 1 != 0 }.map { all[$0] })
        #expect(held.status == (bits == 0 ? .up : .waiting))
        #expect(held.content == content())
        #expect(held.digest == instance(held.ownStatus, Conditions()).digest)
    }

    @Test func `a warning takes nothing out, and a crash outweighs it`() {
        var conditions = Conditions()
        conditions.check = Self.health(.warning)
        #expect(Availability(.up, conditions).status == .up)
        #expect(Availability(.up, conditions).warning == conditions.check)
        conditions.crash = Self.health(.critical)
        #expect(Availability(.up, conditions).warning == nil)
    }

    @Test func `consumers see the failure only of an instance that its client has left up`() {
        var conditions = Conditions()
        conditions.crash = Self.health(.critical)
        let mark = instance(.up, conditions).shown.value(for: Health.markKey) ?? []
        #expect(mark.elementsEqual("critical: port 80 refuses connections, seen by d1:7171".utf8))
        #expect(instance(.waiting, conditions).shown == content())
        let extra =
            instance(.up, conditions).detailBytes - instance(.waiting, conditions).detailBytes
        #expect(extra == content().packed.count)
    }
}
