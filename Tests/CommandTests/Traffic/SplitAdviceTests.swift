import DiscoveryWire
import Testing

@testable import DiscoveryCommands

@Suite struct SplitAdviceTests {
    @Test func `consumers without weights follow the numbers of the listed instances`() {
        var report = API.RuleReport()
        report.values = [("v1", 2, 950), ("v2", 1, 50), ("v3", 4, 0)].map { value, count, share in
            var row = API.Subset()
            (row.zone, row.value, row.count, row.after) = ("a", value, count, Int64(share))
            return row
        }
        #expect(
            report.sharesWithoutWeights == [
                "In a, such a consumer sends 66.7 % to v1 and 33.3 % to v2."
            ])
    }
}
