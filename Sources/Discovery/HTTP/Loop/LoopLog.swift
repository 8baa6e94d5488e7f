internal import CLibevent
internal import Glibc

/// The messages of the loops and of libevent. One log for the whole process, because libevent has
/// only one.
package enum LoopLog {
    package enum Severity: Sendable {
        case debug
        case message
        case warning
        case error
        /// A limit is reached. Comes once for each request or connection, so the sink has to
        /// throttle it. The address is nil if no client is the cause.
        case limit(by: SourceAddress?)
        /// A client has failed the handshake of TLS. To be throttled too.
        case refusal(of: SourceAddress)
        /// libevent cannot go on. The process aborts after this message.
        case fatal
    }

    /// The version of the library in use, such as `2.1.12-stable`.
    package static var libeventVersion: String { unsafe String(cString: event_get_version()) }

    private static let sink = CallbackSlot<@Sendable (Severity, String) -> Void>()

    /// Sends all messages to `sink`, on whichever thread they arise. Call it
    /// before the first loop starts.
    package static func redirect(to sink: @escaping @Sendable (Severity, String) -> Void) {
        self.sink.function = sink
        unsafe event_set_log_callback(logged)
        event_set_fatal_callback(died)
    }

    /// `message` identifies the limit, so it must hold nothing that a client can choose.
    package static func limitReached(_ message: String, by source: SourceAddress?) {
        write(.limit(by: source), message)
    }

    static func write(_ severity: Severity, _ text: String) {
        let sink = sink.function
        sink?(severity, text)
    }
}

private func logged(_ severity: Int32, _ text: UnsafePointer<CChar>?) {
    guard let text = unsafe text else { return }
    let translated: LoopLog.Severity =
        switch severity {
        case EVENT_LOG_DEBUG: .debug
        case EVENT_LOG_MSG: .message
        case EVENT_LOG_WARN: .warning
        default: .error
        }
    LoopLog.write(translated, unsafe "libevent: \(String(cString: text))")
}

/// libevent would call exit(code) after this. Aborting leaves a core dump instead.
private func died(_ code: Int32) {
    LoopLog.write(.fatal, "libevent failed with code \(code): this process ends")
    abort()
}
