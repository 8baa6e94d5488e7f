import Dispatch
import Synchronization
import Testing

@testable import DiscoveryServer

@Suite struct LogQueueTests {
    /// Where lines go; closed, it holds its writer up.
    private final class Collector: Sendable {
        let text: Mutex<[UInt8]> = Mutex([])
        let gate = DispatchSemaphore(value: 0)

        var lines: [String] {
            String(decoding: text.withLock { $0 }, as: UTF8.self)
                .split(separator: "\n").map(String.init)
        }
    }

    @Test func `lines come in order and whole`() {
        let collector = Collector()
        let queue = LogQueue(.text) { bytes in collector.text.withLock { $0 += bytes } }
        for number in 0..<1_000 { queue.append(Array("line \(number)\n".utf8)) }
        queue.flush(milliseconds: 10_000)
        #expect(collector.lines == (0..<1_000).map { "line \($0)" })
        #expect(queue.droppedTotal == 0)
    }

    @Test func `the lines that come during a pause take one write`() {
        let (collector, paused) = (Collector(), DispatchSemaphore(value: 0))
        @Sendable func pause() {
            paused.signal()
            collector.gate.wait()
            collector.gate.signal()
        }
        let queue = LogQueue(.text, pause: pause) { bytes in
            collector.text.withLock { $0 += bytes + "\n".utf8 }
        }
        queue.append(Array("first".utf8))
        #expect(paused.wait(timeout: .now() + 10) == .success)
        for _ in 0..<1_000 { queue.append(Array("x".utf8)) }
        collector.gate.signal()
        queue.flush(milliseconds: 10_000)
        #expect(collector.lines == ["first", String(repeating: "x", count: 1_000)])
    }

    @Test func `a collector that stops reading stops nobody, and is told what it missed`() {
        let collector = Collector()
        let queue = LogQueue(.text) { bytes in
            collector.gate.wait()
            collector.text.withLock { $0 += bytes }
            collector.gate.signal()
        }
        let line = Array((String(repeating: "x", count: 99) + "\n").utf8)
        for _ in 0..<30_000 { queue.append(line) }
        #expect(queue.droppedTotal > 8_000)
        let dropped = queue.droppedTotal
        collector.gate.signal()
        queue.flush(milliseconds: 10_000)
        let lines = collector.lines
        let told = lines.filter { $0.hasSuffix("because writing the log was too slow") }
        let counts = told.compactMap { UInt64($0.split(separator: " ")[2]) }
        #expect(counts.reduce(0, +) == dropped)
        #expect(lines.count - told.count == 30_000 - Int(dropped))
    }
}
