import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryHTTP
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct DeprecatedKeyTests {
    private func load(_ lines: String) throws -> Configuration.Loaded {
        try Samples.load(lines + "\n" + Samples.least)
    }

    private func complaint(_ lines: String) -> String {
        Samples.complaint(about: lines + "\n" + Samples.least)
    }

    @Test func `a renamed key sets what its successor sets`() throws {
        let loaded = try load("[cluster]\nDigest_Seconds = 7\ncomparison_seconds = 70")
        #expect(loaded.configuration.node.cluster.comparisonInterval == 7 * TimeSpan.second)
        #expect(loaded.configuration.bilibiliNodes.fetchAllInterval == 70 * TimeSpan.second)
        #expect(
            loaded.deprecations == [
                "cluster.digest_seconds is deprecated; use cluster.compare_seconds",
                "cluster.comparison_seconds is deprecated; use cluster.fetch_all_seconds",
            ])
    }

    @Test func `the new key wins over the old one`() throws {
        let loaded = try load("[cluster]\ncompare_seconds = 5\ndigest_seconds = 7")
        #expect(loaded.configuration.node.cluster.comparisonInterval == 5 * TimeSpan.second)
        #expect(
            loaded.deprecations == [
                "cluster.digest_seconds is deprecated, and ignored because "
                    + "cluster.compare_seconds is given too"
            ])
    }

    @Test func `retired keys keep their effect`() throws {
        let loaded = try load(
            """
            cluster.renewal_delay_milliseconds = 30
            registry.instances_max = 4
            registry.apps_max = 5
            polls.waiters_max = 6
            """)
        let node = loaded.configuration.node
        #expect(node.cluster.renewalDelay == 30 * TimeSpan.millisecond)
        #expect([node.instancesMax, node.appsMax, node.waitersMax] == [4, 5, 6])
        #expect(loaded.deprecations.count == 4)
        #expect(
            loaded.deprecations.last
                == "polls.waiters_max is deprecated; use limits.connections_max")
    }

    @Test(arguments: [0, 999])
    func `too few tombstones are raised to the least that replication needs`(_ count: Int) throws {
        let loaded = try load("registry.tombstones_max = \(count)")
        #expect(loaded.configuration.node.tombstonesMax == 1_000)
        #expect(
            loaded.deprecations == [
                "registry.tombstones_max = \(count) is deprecated, and 1000 is in effect; use a "
                    + "whole number from 1000 to 10000000"
            ])
    }

    @Test(arguments: [984, 1_080])
    func `connections that fitted before are lowered to what fits`(_ count: Int) throws {
        let loaded = try load("limits.connections_max = \(count)")
        #expect(loaded.configuration.http.connectionsMax == 983)
        #expect(loaded.deprecations.count == 1)
    }

    @Test func `present keys and values give no warning`() throws {
        let lines = "registry.tombstones_max = 1000\nlimits.connections_max = 983"
        #expect(try load(lines + "\ncluster.compare_seconds = 5").deprecations.isEmpty)
    }

    @Test(arguments: [
        ("cluster.digest_seconds", 0), ("cluster.comparison_seconds", 9),
        ("cluster.renewal_delay_milliseconds", 5_001), ("registry.instances_max", 0),
        ("registry.tombstones_max", -1), ("registry.tombstones_max", 10_000_001),
    ])
    func `a value that no release allowed is refused under its own key`(_ key: String, _ value: Int)
    {
        #expect(complaint("\(key) = \(value)").hasPrefix("sample.toml: \(key) is \(value);"))
    }

    @Test func `the printed settings of an old file are a file with the same effect`() throws {
        let path = Released.path("discovery.toml", of: "preview")
        let old = try Samples.load(try ConfigurationFile.text(path: path))
        let printed = try Samples.load(old.effective.map(\.description).joined(separator: "\n"))
        #expect(printed.configuration == old.configuration)
        #expect(old.deprecations.count == 6 && printed.deprecations.count == 4)
    }
}
