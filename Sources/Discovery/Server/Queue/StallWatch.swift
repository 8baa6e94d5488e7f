internal import DiscoveryCore
internal import Synchronization

/// Notices that the whole process was stopped for a while, by SIGSTOP or together with its machine.
///
/// After such a stop the sockets are full of requests of unknown age. Requests whose client has
/// hung up since must not be carried out: a registration among them would bring back a provider
/// that is long dead. All loops share one `StallWatch`, and each asks it once per turn.
final class StallWatch: Sendable {
    /// When the node wants to be run next, monotonic. `Int64.max`: nothing is due.
    private let due = Atomic<Int64>(.max)
    /// Until this time requests may be from before the stop, monotonic.
    private let echoEnd = Atomic<Int64>(.min)

    /// The process counts as stopped if the node is run so late. A busy machine is late too, but
    /// less.
    private static let lateness = 2 * TimeSpan.second
    /// How long old requests may arrive after a stop. By then the sockets have been read.
    private static let echo = TimeSpan.second

    /// When even an idle node is to be run again: a stop shows only as a missed deadline. A whole
    /// second, so that a busy loop does not move its timer in every turn.
    static func nextBeat(after now: Instant) -> Instant {
        Instant(0) + ((now - Instant(0)) / .second + 1) * TimeSpan.second
    }

    /// Notes that the node was run at `now` and wants to be run again at `next`. `.min` means
    /// at once, nil means that nothing is due.
    func ran(at now: Instant, next: Instant?) {
        due.store(max(now, next ?? .max).nanoseconds, ordering: .relaxed)
    }

    /// `hasBacklog`: requests wait in line, and the echo lasts until they have been read.
    func isBehindStall(at now: Instant, hasBacklog: Bool = false) -> Bool {
        let isLate = Instant(due.load(ordering: .relaxed)) < now - StallWatch.lateness
        guard isLate || now < Instant(echoEnd.load(ordering: .relaxed)) else { return false }
        if isLate || hasBacklog {
            echoEnd.store((now + StallWatch.echo).nanoseconds, ordering: .relaxed)
        }
        return true
    }
}
