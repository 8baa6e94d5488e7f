import TestSupport
import Testing

@testable import DiscoveryCore

/// The provider `web`, and its mirrored copy.
@Suite struct CopyTests {
    private let rig = CheckRig()
    private let copy = "web" + MirroredCopy.suffix(for: "consul")
    private var node: TestNode { rig["d1"] }

    private func mirror(in zone: String = "sh001") {
        rig.register(copy, zone: zone, address: "http://web:80")
        rig.run(seconds: 1)
    }

    @Test func `a copy that is written later does not replace a provider that fails`() {
        mirror()
        rig.register("web", "ttl=2s")
        rig.run(seconds: 10)
        mirror()
        #expect(node.held("web")?.isCritical == true && node.hostsInTraffic().isEmpty)
        _ = node.cancelling("web")
        #expect(node.hostsInTraffic() == [copy])
    }

    @Test func `a superseded copy takes no traffic, so it is not the last instance`() {
        mirror()
        rig.register("web")
        #expect(node.held(copy)?.availability.causes == [.superseded])
        let request = DrainRequest(
            env: Array("dev".utf8), appid: Array("a.b".utf8), zone: Array("sh001".utf8),
            hostname: Array(copy.utf8), length: TimeSpan.hour, reason: [], isForced: false)
        node.send { id, _ in .requested(id, .drain(request)) }
        #expect(node.held(copy)?.isDrained == true && node.hostsInTraffic() == ["web"])
    }

    @Test func `only a copy in traffic stands in for the first check`() {
        rig.answer = { _, _ in nil }
        mirror()
        rig.register("web", "/health initial=critical")
        #expect(node.hostsInTraffic() == ["web"])
        rig.register("web", "/ready initial=critical")
        #expect(node.hostsInTraffic().isEmpty)
    }

    @Test func `where addresses overlap, a provider supersedes only a copy in its zone`() {
        mirror(in: "sh002")
        rig.register("web")
        #expect(node.hostsInTraffic() == ["web"])
        var settings = node.node.settings
        settings.addressesOverlap = true
        node.send { _, _ in .reconfigured(settings) }
        #expect(node.hostsInTraffic() == ["web", copy])
        rig.register("web", zone: "sh002")
        #expect(node.hostsInTraffic() == ["web", "web"])
    }
}
