import DiscoveryCore
import DiscoveryWire
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryServer
@testable import DiscoveryStore

@Suite struct StoreWriterTests {
    @Test func `the stack is as deep after many transactions as after the first`() throws {
        let folder = try TemporaryFolder()
        var settings = StoreSettings()
        settings.folder = folder.path(of: "store")
        let writer = StoreWriter(settings: settings, logger: silentLogger)
        let depths = Mutex<[Int]>([])
        writer.start { input in
            guard case .saved = input else { return }
            depths.withLock { $0.append(Thread.callStackReturnAddresses.count) }
        }
        for time in 1...30 {
            writer.write(Transaction(time: WallTime(Int64(time)), startsOver: time == 1))
        }
        #expect(eventually(within: 60) { depths.withLock(\.count) == 30 })
        writer.close()
        let all = depths.withLock { $0 }
        #expect(try #require(all.max()) - #require(all.min()) < 10, "\(all)")
    }

    @Test(arguments: [true, false])
    func `a node starts while its disk hangs, and gets its store later`(hangsAtOnce: Bool) throws {
        let folder = try TemporaryFolder()
        var settings = StoreSettings()
        settings.folder = folder.path
        try StoreFile.create(folder.path(of: "registry.db"), Contents(stored: Transaction(time: 5)))
        let writer = StoreWriter(settings: settings, logger: silentLogger, hangSeconds: 1)
        // The store hangs when it opens a pipe for reading, because the pipe has no writer.
        let stamp = folder.path(of: "last-write")
        if !hangsAtOnce { try writer.open(clusterName: "") }
        try #require(unsafe mkfifo(stamp, 0o600) == 0)
        if hangsAtOnce { try writer.open(clusterName: "") }
        let heard = Mutex<[String]>([])
        writer.start { input in
            switch input {
            case .storeFound: writer.follow(.load)
            case .started:
                writer.write(Transaction(time: 6))
                heard.withLock { $0.append("started") }
            case .restored(let stored) where stored?.time == 5:
                heard.withLock { $0.append("restored") }
            case .saved: heard.withLock { $0.append("saved") }
            default: break
            }
        }
        #expect(eventually(within: 60) { heard.withLock { $0 == ["started"] } })
        #expect(!writer.isWorking && writer.mayWithholdRecords)

        var pipe: Int32 = -1
        let isReleased = eventually(within: 60) {
            pipe = unsafe open(stamp, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            return pipe >= 0
        }
        Files.remove(stamp)
        #expect(isReleased && close(pipe) == 0)
        #expect(eventually(within: 60) { heard.withLock(\.count) == 3 })
        #expect(heard.withLock { $0 } == ["started", "restored", "saved"])
        #expect(writer.isWorking && !writer.mayWithholdRecords)
        writer.close()
    }
}
