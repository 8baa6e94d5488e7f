internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import Synchronization

extension LoopLog {
    /// Sends the messages of all loops to the logger. Each limit, and each reason for a
    /// refusal, gets one line a minute.
    static func redirect(to logger: Logger) {
        let limits = Mutex(LogThrottle<String>())
        redirect { severity, message in
            switch severity {
            case .debug: logger.debug("\(message)")
            case .message: logger.info("\(message)")
            case .warning: logger.warning("\(message)")
            case .error: logger.error("\(message)")
            case .fatal: logger.log(level: .critical, "\(message)")
            case .refusal(let source):
                let now = Clocks.now.monotonic
                guard limits.withLock({ $0.admits(message, at: now) }) else { return }
                logger.warning("a TLS client at \(source) is refused: \(message)")
            case .limit(let source):
                let now = Clocks.now.monotonic
                guard limits.withLock({ $0.admits(message, at: now) }) else { return }
                let cause = source.map { " by \($0)" } ?? ""
                logger.warning("a limit is reached\(cause): \(message)")
            }
        }
    }
}
