import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    struct ChildProcessTests {
        @Test func `a child inherits no descriptor of another test`() throws {
            let descriptor = fcntl(STDERR_FILENO, F_DUPFD, 100)
            try #require(descriptor >= 100)
            defer { close(descriptor) }
            let child = try ChildProcess("/bin/sh", ["-c", "ls /proc/$$/fd; :"])
            #expect(child.waitForEnd(within: patienceSeconds) == .exited(0))
            #expect(child.output.lines == ["0", "1", "2"])
        }

        @Test func `a paused child does not outlive tests that crash`() async throws {
            let crash = try await #require(
                processExitsWith: .signal(SIGKILL), observing: [\.standardOutputContent]
            ) {
                // Like a node, this child survives SIGHUP.
                let script = "trap '' HUP; kill -STOP $$; exec /bin/sleep 60"
                let child = try ChildProcess("/bin/sh", ["-c", script])
                let stat = "/proc/\(child.id)/stat"
                try #require(
                    try eventually {
                        try String(contentsOfFile: stat, encoding: .utf8).contains(") T ")
                    })
                try FileHandle.standardOutput.write(contentsOf: Data("\(child.id)".utf8))
                withExtendedLifetime(child) { _ = raise(SIGKILL) }
            }
            let id = try #require(Int(String(decoding: crash.standardOutputContent, as: UTF8.self)))
            // A process that has ended has no program, even before it is reaped.
            #expect(eventually { !FileManager.default.fileExists(atPath: "/proc/\(id)/exe") })
        }
    }
}
