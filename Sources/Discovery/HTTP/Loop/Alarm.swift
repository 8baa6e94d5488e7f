internal import CLibevent

/// Makes a loop take a turn although no client has sent anything: when its handle has an action, or
/// at `timeLimit`. Loop thread only.
@safe final class Alarm: Socket {
    /// Comes before `takeActions` in a turn, so a later action wakes the loop again.
    override func ready() {
        var count: eventfd_t = 0
        _ = unsafe eventfd_read(descriptor, &count)
    }

    override func timedOut() { timeLimit = .none }
}
