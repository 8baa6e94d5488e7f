internal import DiscoveryPlatform
import Glibc

/// Takes the signals of this process one by one, on the thread that calls `next`. Create it before
/// any other thread starts.
struct SignalQueue {
    struct Signal {
        let number: Int32
        /// Whether the signal came from a key like Ctrl-C. Then all programs in the terminal's
        /// foreground have got it.
        let isFromTerminal: Bool
    }

    private let set: sigset_t

    init() {
        // If this program was started with SIGCHLD ignored, it could not wait for a child.
        signal(SIGCHLD, SIG_DFL)
        let numbers = [SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2]
        var signals = Signals.set(numbers.filter { !Signals.isIgnored($0) } + [SIGCHLD])
        unsafe pthread_sigmask(SIG_BLOCK, &signals, nil)
        set = signals
    }

    /// Waits for the next signal until `end`, in monotonic nanoseconds. Returns nil if none came.
    /// Without `end` it returns nil only if the wait was interrupted.
    func next(before end: UInt64?) -> Signal? {
        var signals = set
        var information = unsafe siginfo_t()
        var number: Int32
        if let end {
            repeat {
                let now = Clocks.monotonic
                let left = end > now ? end - now : 0
                var time = timespec(
                    tv_sec: Int(left / 1_000_000_000), tv_nsec: Int(left % 1_000_000_000))
                number = unsafe sigtimedwait(&signals, &information, &time)
            } while number < 0 && errno == EINTR
        } else {
            number = unsafe sigwaitinfo(&signals, &information)
        }
        if number < 0 { return nil }
        let code = unsafe information.si_code
        return Signal(number: number, isFromTerminal: code == SignalQueue.sentByKernel)
    }

    /// `SI_KERNEL`, which Swift does not import.
    private static let sentByKernel: Int32 = 0x80
}
