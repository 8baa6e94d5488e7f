import Glibc

/// The terminal at the standard input.
package enum InputTerminal {
    /// Whether the standard input is a terminal that has hung up. Such a one fails with `EIO`, and
    /// what never was a terminal with `ENOTTY`. So nothing is noted at the start, which a hang-up
    /// could precede.
    package static var hasHungUp: Bool {
        var attributes = termios()
        return unsafe tcgetattr(STDIN_FILENO, &attributes) != 0 && errno == EIO
    }
}
