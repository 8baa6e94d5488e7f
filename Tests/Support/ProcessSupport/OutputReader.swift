import Foundation
import Synchronization

/// Reads a child's output up to its end, in a thread of its own, so that the child never waits for
/// somebody to read.
final class OutputReader: Sendable {
    private struct State {
        var bytes: [UInt8] = []
        var isEnded = false
    }

    private let descriptor: Int32
    private let state = Mutex(State())
    /// Signalled with every piece and at the end.
    private let changed = DispatchSemaphore(value: 0)

    /// Takes the socket over.
    init(_ descriptor: Int32) {
        self.descriptor = descriptor
        Thread.detachNewThread { [self] in readAll() }
    }

    deinit { close(descriptor) }

    /// All that the child has written so far, even if the reading thread is behind.
    var text: String {
        readAvailable()
        return String(decoding: state.withLock { $0.bytes }, as: UTF8.self)
    }

    var lines: [String] { text.split(separator: "\n").map(String.init) }

    /// What `find` makes of the output, once it makes something of it; nil when the output ended or
    /// the time ran out without.
    func wait<Found>(within seconds: Double, for find: ([String]) -> Found?) -> Found? {
        let end = DispatchTime.now() + seconds
        while true {
            let isEnded = state.withLock { $0.isEnded }
            if let found = find(lines) { return found }
            if isEnded || changed.wait(timeout: end) == .timedOut { return nil }
        }
    }

    /// Reads no more, and leaves the pipe open: a collector that hangs.
    func stopReading() { state.withLock { $0.isEnded = true } }

    /// False when the time ran out before the child closed its output.
    func waitForEnd(within seconds: Double) -> Bool {
        let end = DispatchTime.now() + seconds
        while !state.withLock({ $0.isEnded }) {
            if changed.wait(timeout: end) == .timedOut { return false }
        }
        return true
    }

    private func readAll() {
        var watched = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        while !state.withLock({ $0.isEnded }) {
            _ = unsafe poll(&watched, 1, -1)
            readAvailable()
        }
    }

    /// Reads under the lock, so that each byte is either in the socket or in `bytes`.
    private func readAvailable() {
        var piece = [UInt8](repeating: 0, count: 65_536)
        state.withLock { state in
            while !state.isEnded {
                let count = unsafe recv(descriptor, &piece, piece.count, Int32(MSG_DONTWAIT))
                if count < 0, errno == EAGAIN { return }
                if count > 0 { state.bytes += piece[..<count] } else { state.isEnded = true }
                changed.signal()
            }
        }
    }
}
