import Foundation
import TestSupport
import Testing

@testable import DiscoveryPlatform
@testable import DiscoveryServer

@Suite struct MachineTests {
    private func groups(_ files: [String: String], in folder: TemporaryFolder) throws
        -> ControlGroups
    {
        for (name, text) in files {
            try FileManager.default.createDirectory(
                at: folder.url.appendingPathComponent(name).deletingLastPathComponent(),
                withIntermediateDirectories: true)
            try folder.write(name, text + "\n")
        }
        return ControlGroups(root: folder.path, process: folder.path(of: "cgroup"))
    }

    private static let unit = ["cgroup": "0::/a/b"]
    private static let legacy = ["cgroup": "5:memory:/a/b\n4:cpu,cpuacct:/a/b\n1:name=systemd:/c"]

    @Test(
        arguments: [
            (unit, ["a/memory.max": "max"], Int.max),
            (unit, ["a/b/memory.max": "200", "a/memory.max": "max"], 200),
            (unit, ["a/b/memory.max": "200", "memory.max": "100"], 100),
            (unit, ["a/b/memory.max": "200", "a/b/memory.high": "150"], 150),
            (legacy, ["memory/a/memory.limit_in_bytes": "300"], 300),
            (legacy, ["memory/memory.limit_in_bytes": "400", "memory/c/memory.max": "1"], 400),
        ] as [([String: String], [String: String], Int)])
    func `the lowest memory limit on the way to the process counts`(
        process: [String: String], files: [String: String], bytes: Int
    ) throws {
        let folder = try TemporaryFolder()
        #expect(try groups(process.merging(files) { $1 }, in: folder).memoryBytes == bytes)
    }

    @Test(
        arguments: [
            (unit, ["a/b/cpu.max": "max 100000"], Int.max),
            (unit, ["a/b/cpu.max": "400000 100000", "a/cpu.max": "150000 100000"], 2),
            (unit, ["cpu.max": "20000 100000"], 1),
            (legacy, ["cpu/a/cpu.cfs_quota_us": "-1", "cpu/a/cpu.cfs_period_us": "100"], .max),
            (legacy, ["cpu/a/cpu.cfs_quota_us": "300", "cpu/a/cpu.cfs_period_us": "100"], 3),
        ] as [([String: String], [String: String], Int)])
    func `a CPU quota is rounded up to whole cores`(
        process: [String: String], files: [String: String], cores: Int
    ) throws {
        let folder = try TemporaryFolder()
        #expect(try groups(process.merging(files) { $1 }, in: folder).cores == cores)
    }

    @Test func `the affinity is counted from its mask`() {
        let status = "Name:\tx\nCpus_allowed:\t01,000000a1\nCpus_allowed_list:\t0,5,7,32\n"
        #expect(Machine.allowedCores(status: status) == 4)
        #expect(Machine.allowedCores(status: "") == nil)
    }
}
