import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    struct ChildProcessTests {
        @Test func `a child does not outlive tests that crash`() async throws {
            let crash = try await #require(
                processExitsWith: .signal(SIGKILL), observing: [\.standardOutputContent]
            ) {
                let child = try ChildProcess("/bin/sleep", ["60"])
                try FileHandle.standardOutput.write(contentsOf: Data("\(child.id)".utf8))
                withExtendedLifetime(child) { _ = raise(SIGKILL) }
            }
            let id = try #require(Int(String(decoding: crash.standardOutputContent, as: UTF8.self)))
            // A process that has ended has no program, even before it is reaped.
            #expect(eventually { !FileManager.default.fileExists(atPath: "/proc/\(id)/exe") })
        }
    }
}
