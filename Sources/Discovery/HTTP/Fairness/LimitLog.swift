internal import Glibc
internal import Synchronization

/// Tells the operator which limits are reached, and by whom. Every limit of the loops and every
/// request that the server has no room for is reported here.
///
/// Each limit gets one line a minute in the whole process, so a flood of requests is no flood of
/// lines.
package enum LimitLog {
    /// When each sentence was last written, by the steady clock.
    private static let written = Mutex<[String: UInt64]>([:])
    private static let pauseNanoseconds: UInt64 = 60_000_000_000

    /// `sentence` identifies the limit, so it must hold nothing that a client can choose.
    /// `source`: nil if no client is the cause. Callable from any thread.
    package static func reached(_ sentence: String, by source: SourceAddress?) {
        let isDue = written.withLock { written in
            let now = nanoseconds(of: steadyClock)
            if let last = written[sentence], now < last + pauseNanoseconds { return false }
            written[sentence] = now
            return true
        }
        if !isDue { return }
        let cause = source.map { " by \($0)" } ?? ""
        LoopLog.write(.warning, "a limit is reached\(cause): \(sentence)")
    }
}
