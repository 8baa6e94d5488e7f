/// Makes a loop take a turn although no client has sent anything: when another thread posts to the
/// mailbox, or at `timeLimit`. Loop thread only.
@safe final class Alarm: Socket {
    override func ready() { loop.handle.mailbox.acknowledgeWake() }

    override func timedOut() { timeLimit = .none }
}
