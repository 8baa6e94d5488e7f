extension Connection {
    /// How far the present request and its reply have got.
    ///
    /// ```
    ///            a whole request       the turn ends
    ///  reading ─────────────────▶ answering ─────▶ parked
    ///   ▲  └─ a large one ─▶ queued ─┘  │            │     reply
    ///   │  all of it is sent            ▼            ▼
    ///   └──────────────────────────── writing ◀──────┘
    ///
    ///  answering ◀──▶ postponed                  reading ── HTTP/2 ──▶ multiplexed
    ///  reading ◀── 100 Continue ──▶ writing      any state ──▶ closed
    ///  reading ── a violation ──▶ writing ──▶ lingering
    /// ```
    enum State {
        /// A request is awaited, or the rest of one. In a busy turn the rest waits in line.
        case reading
        /// A whole request waits in line; see `EventLoop.serveLines`.
        case queued
        /// The delegate wants the request again in a second.
        case postponed
        /// A request has arrived in this turn.
        case answering
        /// The request is held unanswered beyond its turn.
        case parked
        /// The socket has not taken the whole `Output` yet.
        case writing
        /// The request was refused. Further bytes are thrown away until the client closes.
        case lingering
        /// The client speaks HTTP/2, and `streams` serves it.
        case multiplexed
        case closed
    }

    /// What a connection writes, which decides its next state. The shortest output may have to
    /// wait too, because the reply before it can leave the socket full.
    enum Output {
        case reply
        /// `100 Continue`.
        case continuation
        /// The answer to a `Violation`.
        case refusal
    }
}
