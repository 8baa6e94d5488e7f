import Testing

@testable import DiscoveryCore

struct BorrowedFileTests {
    @Test func `an interrupted run is redone at once, and changes no health`() {
        let rig = CheckRig()
        rig.register("h", "/ interval=10s")
        rig.run(seconds: 15)
        let (states, count) = (rig.states("h"), rig.runs.count)
        rig.results["h"] = .interrupted
        rig.run(seconds: 10)
        #expect(rig.runs.count > count + 10)
        #expect(rig.states("h") == states)
    }

    @Test func `a run borrows no file while a reserved file is free`() throws {
        let rig = CheckRig { $0.checkSocketsMax = 8 }
        var runs: [CheckRun] = []
        rig.answer = { _, run in
            runs.append(run)
            return nil
        }
        rig["d1"].send { _, _ in .spareFiles(30) }
        for number in 0..<30 { rig.register("h\(number)", "/ interval=2s") }
        rig.run(seconds: 3)
        try #require(runs.count == 18)
        for run in exchange(&runs, with: []) where !run.borrowsFile {
            rig["d1"].send { _, _ in .checked(run.id, .status(200)) }
        }
        rig.run(seconds: 1)
        #expect(runs.map(\.borrowsFile) == Array(repeating: false, count: 8))
    }
}
