import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

private let strace = "/usr/bin/strace"

extension SideBySideTests {
    /// What a power cut would leave, judged by the order of the node's system calls.
    @Suite(.enabled(if: FileManager.default.isExecutableFile(atPath: strace)))
    struct StoreSyncTests {
        @Test func `a lease is synced unasked, and other writes before their response`() throws {
            let folder = try TemporaryFolder()
            // With -D the node stays the child of this test.
            let tracer = [
                strace, "-D", "-f", "-s", "5000", "-o", folder.path(of: "calls"), "-e",
                "trace=pwrite64,fsync,fdatasync,sendto,sendmsg,writev",
            ]
            let node = try NodeProcess(
                flags: ["--store", folder.path(of: "store")], launcher: tracer)
            /// The calls that have ended since the first write to disk with that text.
            func calls(after text: String) -> [Substring] {
                folder.text("calls").split(separator: "\n")
                    .drop { !($0.contains("pwrite64(") && $0.contains(text)) }
                    .filter { !$0.contains("sync(") || !$0.contains("unfinished") }
            }
            func isSync(_ call: Substring) -> Bool { call.contains(/f(data)?sync.*= 0$/) }

            #expect(try node.register("first-host").code == 0)
            #expect(eventually(within: 5) { calls(after: "first-host").contains(where: isSync) })

            #expect(try node.drain("second-host"))
            #expect(eventually { calls(after: "second-host").contains { $0.contains("stored") } })
            let before = calls(after: "second-host").prefix { !$0.contains("stored") }
            #expect(before.contains(where: isSync))

            let permanent = [("metadata", #"{"discovery.lease":"permanent"}"#)]
            #expect(try node.register("third-host", permanent).code == 0)
            func isResponse(_ call: Substring) -> Bool { call.contains("HTTP/1.1 200") }
            #expect(eventually { calls(after: "third-host").contains(where: isResponse) })
            #expect(calls(after: "third-host").prefix { !isResponse($0) }.contains(where: isSync))
        }
    }
}
