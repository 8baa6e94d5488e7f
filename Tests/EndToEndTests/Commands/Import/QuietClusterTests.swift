import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Apart from the importer's other tests, which would wait for this one.
    @Suite struct QuietClusterTests {
        @Test func `a watch that ends without any event leads to a list, and is no failure`() throws
        {
            let (rig, node) = (try KubernetesImportTests(), try NodeProcess())
            let importer = try rig.start(node)
            func watches() -> Int { rig.api.requests.count { $0.contains("watch=1") } }
            try #require(try node.lists("a", "b", "c") && eventually { watches() > 0 })
            // A watch that ends within half a minute has failed.
            var (seen, since) = (watches(), ContinuousClock.now)
            try #require(
                eventually(within: 120) {
                    if watches() != seen { (seen, since) = (watches(), .now) }
                    return since.duration(to: .now) > .seconds(31)
                })
            let before = rig.api.requests.count
            rig.api.endWatch()
            try #require(eventually { watches() > seen })
            #expect(!rig.api.requests[before].contains("watch=1"))
            #expect(!importer.errors.text.contains("the API server"), "\(importer.errors.text)")
            rig.stop(importer)
        }
    }
}
