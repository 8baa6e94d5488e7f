import DiscoveryPlatform
import Foundation
import TestSupport
import Testing

@testable import DiscoveryCommands

@Suite(.onOwnThread) struct ImportedInstancesTests {
    /// The guard against mass deregistrations protects only pods that are known to be registered.
    @Test func `the writes that a node answers before it fails are noted`() throws {
        let (descriptor, port) = try LoopbackSocket.listen(blocks: true)
        Thread.detachNewThread {
            let listener = TestSocket(accepted: descriptor)
            for number in 0..<3 where listener.isReadable(within: TestSocket.waitMilliseconds) {
                let caller = TestSocket(accepted: LoopbackSocket.accept(descriptor, blocks: true))
                guard caller.receiveSome() != nil, number < 2 else { continue }
                caller.send("HTTP/1.0 200 OK\r\nContent-Length: 10\r\n\r\n{\"code\":0}")
                while caller.receiveSome() != nil {}
            }
        }
        let pods = ImportedInstances(
            registry: try RegistryConnection([ServerAddress(host: "127.0.0.1", port: port)]),
            env: "dev", source: "kubernetes/east")
        let slice = try ImportRig.slice(
            SliceText.slice("s", (0..<3).map { SliceText.pod("p\($0)") }))
        let writes = slice.members.map { ImportWrite.register($0, WantedInstance(merging: [$1])) }
        var doneCount = 0
        #expect(throws: CommandFailure.self) {
            try pods.write(writes) { if $0.refusal == nil { doneCount += 1 } }
        }
        #expect(doneCount == 2)
    }
}
