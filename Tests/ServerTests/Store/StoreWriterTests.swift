import DiscoveryCore
import DiscoveryWire
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct StoreWriterTests {
    @Test func `the stack is as deep after many transactions as after the first`() throws {
        let folder = try TemporaryFolder()
        var settings = StoreSettings()
        settings.folder = folder.path(of: "store")
        let writer = try StoreWriter(
            settings: settings,
            logger: silentLogger)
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
}
