import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct ZoneGroupTests {
    /// The hostnames sort as the slots do.
    private func instance(_ slot: UInt32, _ status: InstanceStatus = .up) -> Instance {
        Instance(
            key: key("h\(10_000 + slot)"), content: content(), status: status, registered: 1,
            upSince: 1, version: 1)
    }

    private func group(of count: UInt32) -> ZoneGroup {
        var group = ZoneGroup(name: [])
        for slot in 0..<count { group.insert(instance(slot), slot: Slot(slot)) }
        return group
    }

    @Test func `a large zone needs no sorting when it is read, whatever came and went`() {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        var group = ZoneGroup(name: [])
        var held: [UInt32: Instance] = [:]
        for _ in 0..<Rounds.of(4_000) {
            let slot = UInt32.random(in: 0..<1_500, using: &random)
            let new = instance(slot, Bool.random(using: &random) ? .up : .waiting)
            switch held.updateValue(new, forKey: slot) {
            case nil: group.insert(new, slot: Slot(slot))
            case let old? where Bool.random(using: &random): group.replace(old, by: new)
            case let old?:
                group.remove(old)
                held[slot] = nil
            }
        }
        #expect(group.members.map(\.slot.index) == held.keys.sorted(), "\(seed)")
        #expect(group.members.allSatisfy { $0.instance === held[$0.slot.index] }, "\(seed)")
        #expect(group.count(of: 1) == held.values.count { $0.status == .up }, "\(seed)")
        #expect(group.blocks.allSatisfy { $0.count <= ZoneGroup.blockSizeMax }, "\(seed)")
        for member in group.members.shuffled(using: &random) { group.remove(member.instance) }
        #expect(group.blocks.isEmpty && group.byteCount == 0 && group.content == 0, "\(seed)")
    }

    @Test func `a view keeps its instances and their renewals while the zone changes`() {
        var group = group(of: 600)
        group.replace(instance(0), by: instance(0, .waiting))
        let zone = AppView.Zone(group, statuses: InstanceStatus.up.mask) {
            WallTime(Int64($0.index))
        }
        group.remove(instance(300))
        #expect(zone.rows.map(\.renewed.nanoseconds) == Array(1..<600))
        #expect(zone.rows.map(\.instance.key) == (1..<600).map { instance($0).key })
    }

    @Test func `a zone that has shrunk gives memory back`() {
        var group = group(of: 1_000)
        for member in group.members where member.slot.index % 100 > 0 {
            group.remove(member.instance)
        }
        #expect(group.blocks.map(\.capacity).reduce(0, +) <= 8 * group.count)
    }
}
