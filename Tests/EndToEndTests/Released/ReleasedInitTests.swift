import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `init` of 2.0.0 wrote the folder init/, which is in the middle of a change of the cluster
    /// token. init-settings.txt and init-tokens.json are what that release has read from it.
    @Suite struct ReleasedInitTests {
        private static let releases = ["2.0.0"]

        @Test(arguments: releases)
        func `the machines' files mean the same, and run a cluster`(release: String) throws {
            func recorded(_ name: String) throws -> String {
                try String(contentsOf: Released.fixture("\(release)/\(name)"), encoding: .utf8)
            }
            let (cluster, machine) = (try ReleasedCluster(release), ReleasedCluster.machines[1])
            let files = "\(cluster.folder)/\(machine)"
            let settings = try Command.run(["check-config", "\(files)/discovery.toml"]).output
                .replacing(cluster.folder, with: "").split(separator: "\n")
            let expected = try recorded("init-settings.txt").split(separator: "\n")
            #expect(expected.count > 20 && Set(expected).subtracting(settings) == [])
            let tokens = try Command.run([
                "token", "list", "--json", "--file", "\(files)/auth.toml",
            ])
            #expect(try tokens.output == recorded("init-tokens.json"))

            for machine in ReleasedCluster.machines { try cluster.start(machine) }
            try cluster.checkReplication(of: "shop.cart")
            let refused = try cluster.run("cancel shop.cart at-\(machine)", at: machine, as: nil)
            #expect(refused.code == 2, "\(refused.errors)")
        }

        @Test(arguments: releases)
        func `a further run keeps all sources, keys and certificates`(release: String) throws {
            let cluster = try ReleasedCluster(release)
            let kept = try FileManager.default.subpathsOfDirectory(atPath: cluster.folder)
                .filter { $0.contains(/[a-z]/) && !cluster.text($0).hasPrefix("# Do not edit") }
            let before = kept.map(cluster.text)
            let ended = try Command.run(["init", cluster.folder])
            #expect(ended.code == 0, "\(ended.errors)")
            #expect(kept.count == 15 && kept.map(cluster.text) == before)

            for machine in ReleasedCluster.machines { try cluster.start(machine) }
            try cluster.checkReplication(of: "shop.cart")
        }
    }
}
