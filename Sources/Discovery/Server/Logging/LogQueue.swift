internal import DiscoveryPlatform
internal import Dispatch
internal import Glibc
internal import Synchronization

/// Takes log lines from any thread and writes them from a thread of its own, so that a log
/// collector that stops reading blocks nothing else.
///
/// While `bytesMax` bytes wait, new lines are dropped and counted. The log says how many as soon as
/// it can be written again.
final class LogQueue: Sendable {
    private struct State {
        var waiting: [UInt8] = []
        var isWriting = false
        /// Lines dropped since the log last said so, and since the start.
        var dropped = 0
        var droppedTotal: UInt64 = 0
    }

    /// Some ten thousand lines.
    static let bytesMax = 1 << 20

    private let format: LogSettings.Format
    private let pause: @Sendable () -> Void
    private let write: @Sendable ([UInt8]) -> Void
    private let queue = DispatchQueue(label: "discovery.log")
    private let state = Mutex(State())

    /// `write` may block. Only one thread at a time calls it.
    /// `pause` follows each write, and the lines that come meanwhile are written together.
    init(
        _ format: LogSettings.Format, pause: @escaping @Sendable () -> Void = {},
        write: @escaping @Sendable ([UInt8]) -> Void
    ) {
        (self.format, self.pause, self.write) = (format, pause, write)
    }

    /// A `pause` for bursts. Waking the writer for each line costs as much as making the line.
    static func pauseBriefly() { usleep(5_000) }

    /// How many lines were dropped since the start, because the log was not read.
    var droppedTotal: UInt64 { state.withLock { $0.droppedTotal } }

    /// Adds one line, which includes its line feed. Never waits.
    func append(_ line: [UInt8]) {
        let starts = state.withLock { state in
            if state.waiting.count + line.count > LogQueue.bytesMax {
                state.dropped += 1
                state.droppedTotal += 1
                return false
            }
            state.waiting += line
            defer { state.isWriting = true }
            return !state.isWriting
        }
        if starts { queue.async { [self] in drain() } }
    }

    /// Waits until all lines are written, or the time is over. For the end of the program.
    func flush(milliseconds: Int) {
        let done = DispatchSemaphore(value: 0)
        queue.async { done.signal() }
        _ = done.wait(timeout: .now() + .milliseconds(milliseconds))
    }

    private func drain() {
        while let (lines, dropped) = take() {
            write(lines)
            if dropped > 0 {
                let message =
                    "\(dropped) log lines were dropped, because writing the log was too slow"
                write(
                    LogFormat.line(
                        format, nanosecondsSince1970: Int64(clamping: Clocks.wall), level: .warning,
                        message: message, fields: []))
            }
            pause()
        }
    }

    private func take() -> (lines: [UInt8], dropped: Int)? {
        state.withLock { state in
            if state.waiting.isEmpty, state.dropped == 0 {
                state.isWriting = false
                return nil
            }
            defer {
                state.waiting = []
                state.dropped = 0
            }
            return (state.waiting, state.dropped)
        }
    }
}
