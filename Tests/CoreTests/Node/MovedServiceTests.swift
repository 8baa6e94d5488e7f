import TestSupport
import Testing

@testable import DiscoveryCore

/// A service whose ID has registered at another machine, and whose port another app has taken.
@Suite struct MovedServiceTests {
    private struct Service {
        var app = "shop"
        var host = "10.0.0.1"
        var port = 80
        var zone = "sh001"
        /// The last byte of the address that the registration comes from.
        var source: UInt64 = 1
    }

    private static let (old, moved) = (Service(), Service(host: "10.0.0.2"))
    private static let taker = Service(app: "billing")

    private var rig = CheckRig(["sh001": ["d1", "d2"]])

    private var holdsOld: [Bool] {
        rig.nodes.map { $0.node.held(key(Self.old.host, app: Self.old.app)) != nil }
    }

    private func register(_ service: Service, at node: String = "d1") {
        rig.register(
            service.host, zone: service.zone, at: node,
            more: [(ExternalIDs.idsKey, service.app), (ExternalIDs.hostsKey, service.host)],
            from: 0xFFFF_0A00_0000 + service.source,
            address: "http://\(service.host):\(service.port)", app: service.app)
        rig.run(seconds: 0.5)
    }

    @Test(arguments: [false, true])
    func `a service goes with the second sign of its move`(isTakenFirst: Bool) {
        register(Self.old)
        rig.run(seconds: 60)
        register(isTakenFirst ? Self.taker : Self.moved)
        #expect(holdsOld == [true, true])
        register(isTakenFirst ? Self.moved : Self.taker)
        #expect(holdsOld == [false, false])
        #expect(rig["d2"].hosts(app: "shop") == [Self.moved.host])
        #expect(rig["d2"].hosts(app: "billing") == [Self.taker.host])
    }

    @Test(arguments: [false, true])
    func `the signs may meet after a partition, and a newer registration outlasts them`(
        registersAgain: Bool
    ) {
        register(Self.old)
        rig.run(seconds: 60)
        rig.split(["d1"], ["d2"])
        register(Self.moved, at: registersAgain ? "d2" : "d1")
        register(Self.taker, at: "d2")
        if registersAgain { register(Self.old) }
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(holdsOld == [registersAgain, registersAgain] && agree(rig.nodes))
    }

    @Test func `apps that have started together share a port, also if one registers again`() {
        register(Self.old)
        rig.run(seconds: 50)
        register(Self.taker)
        rig.run(seconds: 60)
        register(Self.moved)
        register(Self.taker)
        #expect(holdsOld == [true, true])
    }

    @Test func `an older replica, another port and another zone are no signs`() {
        register(Self.moved)
        register(Self.old)
        rig.run(seconds: 60)
        register(Self.taker)
        #expect(holdsOld == [true, true])
        register(Service(app: "billing", port: 81))
        register(Service(app: "billing", zone: "sh002"))
        register(Self.moved)
        #expect(holdsOld == [true, true])
    }

    @Test func `a service that reports to a short TTL is left to that check`() {
        rig.register(
            Self.old.host, "ttl=5m",
            more: [(ExternalIDs.idsKey, Self.old.app), (ExternalIDs.hostsKey, Self.old.host)],
            app: Self.old.app)
        rig.run(seconds: 61)
        register(Self.moved)
        register(Self.taker)
        #expect(holdsOld == [true, true])
    }

    @Test(arguments: [1, 9] as [UInt64])
    mutating func `where teams are kept apart, the other app must register from the address`(
        source: UInt64
    ) {
        rig = CheckRig(["sh001": ["d1", "d2"]]) { $0.isolatesApps = true }
        register(Self.old)
        rig.run(seconds: 60)
        register(Service(app: "billing", source: source))
        register(Self.moved, at: "d2")
        #expect(holdsOld == [source != 1, source != 1])
    }

    @Test(
        arguments: [
            ("10.0.0.1", 0, 0xFFFF_0A00_0001, true), ("10.0.0.10", 0, 0xFFFF_0A00_0001, false),
            ("fd00::a:1", 0xFD00 << 48, 0xA_0001, true),
            ("FD00:0:0:0:0:0:0A:1", 0xFD00 << 48, 0xA_0001, true),
            ("fd00::1", 0xFD00 << 48, 0xA_0001, false), ("fd00::", 0xFD00 << 48, 0, true),
            ("fd00", 0xFD00 << 48, 0, false), ("::1", 0, 1, true), ("shop", 0xFD00 << 48, 1, false),
            ("10.0.0.5", 0, 0xFFFF_7F00_0001, true), ("10.0.0.5", 0, 0xFFFF_A9FE_0001, false),
        ] as [(String, UInt64, UInt64, Bool)])
    func `a source is at the literal of its address, and on loopback at its node's`(
        host: String, high: UInt64, low: UInt64, isAt: Bool
    ) {
        let source = Source((high, low), at: Array("10.0.0.5:7171".utf8))
        #expect(
            source.isAt(Array(host.utf8)[...]) == isAt
                && !Source.unknown.isAt(Array(host.utf8)[...]))
    }
}
