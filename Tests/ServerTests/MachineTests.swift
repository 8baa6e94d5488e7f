import Foundation
import TestSupport
import Testing

@testable import DiscoveryServer
@testable import DiscoveryShared

@Suite struct MachineTests {
    /// Defect: only the limit of a container was seen, not that of a unit of systemd.
    @Test func `the lowest memory limit on the way to the process counts`() throws {
        let folder = try TemporaryFolder()
        try folder.write("cgroup", "0::/system.slice/discovery.service\n")
        let process = folder.path(of: "cgroup")
        func limit() -> Int { Machine.memoryLimit(cgroups: folder.path, process: process) }
        #expect(limit() == .max)
        try FileManager.default.createDirectory(
            at: folder.url.appendingPathComponent("system.slice/discovery.service"),
            withIntermediateDirectories: true)
        try folder.write("system.slice/discovery.service/memory.max", "2147483648\n")
        try folder.write("system.slice/memory.max", "max\n")
        #expect(limit() == 2 << 30)
        try folder.write("memory.max", "1073741824\n")
        #expect(limit() == 1 << 30)
    }
}
