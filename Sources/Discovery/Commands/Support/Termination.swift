internal import DiscoveryPlatform
internal import Dispatch
import Glibc
internal import Synchronization

/// Ends the program on SIGTERM, SIGINT or SIGHUP, but never within `undisturbed` work. Without
/// this, these signals do nothing to the first process of a container.
enum Termination {
    private static let working = Mutex(())

    /// Call this before any other thread starts. With `onHangUp`, SIGHUP calls that instead, unless
    /// it means that the program's terminal is gone. `beforeEnd` is the program's last work.
    static func begin(
        onHangUp: (@Sendable () -> Void)? = nil, beforeEnd: @escaping @Sendable () -> Void = {}
    ) {
        var signals = Signals.set([SIGTERM, SIGINT, SIGHUP].filter { !Signals.isIgnored($0) })
        unsafe pthread_sigmask(SIG_BLOCK, &signals, nil)
        let (waited, terminal) = (signals, InputTerminal())
        DispatchQueue(label: "discovery.termination").async {
            var (signals, number) = (waited, Int32(0))
            let reloads = DispatchQueue(label: "discovery.reload")
            while unsafe sigwait(&signals, &number) == 0 {
                guard number == SIGHUP, let onHangUp, !terminal.hasHungUp else {
                    beforeEnd()
                    return end(by: number, waited)
                }
                reloads.async(execute: onHangUp)
            }
        }
    }

    /// Runs work that must not be left half done. Keep it short, because signals wait for it.
    static func undisturbed<Result>(_ work: () -> Result) -> Result {
        working.withLock { _ in work() }
    }

    private static func end(by number: Int32, _ signals: sigset_t) {
        var signals = signals
        working.withLock { _ in
            // The program ends by the signal itself, so that its parent process sees which one it
            // was.
            signal(number, SIG_DFL)
            unsafe pthread_sigmask(SIG_UNBLOCK, &signals, nil)
            raise(number)
            _exit(128 + number)
        }
    }
}

enum Signals {
    static func set(_ numbers: [Int32]) -> sigset_t {
        var set = sigset_t()
        unsafe sigemptyset(&set)
        for number in numbers { unsafe sigaddset(&set, number) }
        return set
    }

    /// Whether the signal was ignored when this program was started. `nohup` does that, and shells
    /// do it for programs in the background.
    static func isIgnored(_ number: Int32) -> Bool {
        var action = sigaction()
        guard unsafe sigaction(number, nil, &action) == 0 else { return false }
        let handler = unsafe unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
        return handler == Signals.ignoring
    }

    /// `SIG_IGN` as a number.
    private static let ignoring = 1
}
