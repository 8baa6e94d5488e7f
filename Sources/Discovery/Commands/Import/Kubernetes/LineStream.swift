internal import DiscoveryCore
internal import DiscoveryHTTP
internal import Dispatch
internal import Synchronization

/// The body of one response, line by line. A loop receives it, and one other thread reads.
final class LineStream: Sendable {
    private struct State {
        var status = 0
        var lines: [[UInt8]] = []
        var partial: [UInt8] = []
        var unreadCount = 0
        var end: Result<Void, CallFailure>?
    }

    /// Bounds a line, and what waits for the reader. An object of Kubernetes has 1.5 MB at most.
    private static let unreadBytesMax = 32 << 20

    private let retryAfter: RetryAfter
    private let state = Mutex(State())
    private let news = DispatchSemaphore(value: 0)

    /// The call ends with the first piece that comes after this object has gone.
    init(_ request: OutgoingCall, on handle: LoopHandle, retryAfter: RetryAfter) {
        self.retryAfter = retryAfter
        handle.perform { [weak self] loop in
            let call = loop.call(request) { [weak self] in self?.finish($0) }
            call.onBody = { [weak self, weak call] status, piece in
                if self?.append(piece, status: status) != true { call?.cancel() }
            }
        }
    }

    /// The lines that have come, or none after `time`. Nil at the end of the response.
    func next(within time: TimeSpan) throws(CallFailure) -> [[UInt8]]? {
        if state.withLock({ $0.end == nil }) {
            _ = news.wait(timeout: .now() + .nanoseconds(Int(max(0, time.nanoseconds))))
        }
        let (lines, end) = state.withLock {
            $0.unreadCount = $0.partial.count
            return (exchange(&$0.lines, with: []), $0.end)
        }
        guard lines.isEmpty, let end else { return lines }
        try end.get()
        return nil
    }

    /// 0 until a line or the end has come.
    var status: Int { state.withLock { $0.status } }

    /// Waits for a second at most. Only then are the response's headers known.
    func awaitEnd() {
        let deadline = DispatchTime.now() + .seconds(1)
        while state.withLock({ $0.end == nil }), news.wait(timeout: deadline) == .success {}
    }

    private func append(_ piece: [UInt8], status: Int) -> Bool {
        state.withLock { state in
            let wasEmpty = state.lines.isEmpty
            state.status = status
            state.unreadCount += piece.count
            if state.unreadCount > Self.unreadBytesMax { state.end = .failure(.replyTooLarge) }
            let parts = piece.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            for (index, part) in parts.enumerated() {
                if index > 0, !state.partial.isEmpty {
                    state.lines.append(exchange(&state.partial, with: []))
                }
                state.partial += part
            }
            if state.end != nil || wasEmpty && !state.lines.isEmpty { news.signal() }
            return state.end == nil
        }
    }

    private func finish(_ outcome: CallOutcome) {
        state.withLock { state in
            state.end = outcome.map { _ in }
            guard case .success(let reply) = outcome else { return }
            state.status = reply.status
            retryAfter.note(reply.header("Retry-After"))
            if !state.partial.isEmpty { state.lines.append(exchange(&state.partial, with: [])) }
        }
        news.signal()
    }
}
