import Glibc

/// Tells the SIGHUP of a terminal that closes from one that asks for a reload.
package struct InputTerminal: Sendable {
    /// A terminal that was gone before this program started sends it no signal.
    private let wasGone: Bool

    /// Call this as soon as SIGHUP is blocked: until then, a hang-up ends the program by itself.
    package init() { wasGone = Self.isGone && !Self.isSignalPending }

    /// Whether the standard input is a terminal that has hung up on this program.
    package var hasHungUp: Bool { !wasGone && Self.isGone }

    /// A hung-up terminal fails with `EIO`, and any other file with `ENOTTY`.
    private static var isGone: Bool {
        var attributes = termios()
        return unsafe tcgetattr(STDIN_FILENO, &attributes) != 0 && errno == EIO
    }

    private static var isSignalPending: Bool {
        var signals = sigset_t()
        return unsafe sigpending(&signals) == 0 && sigismember(&signals, SIGHUP) == 1
    }
}
