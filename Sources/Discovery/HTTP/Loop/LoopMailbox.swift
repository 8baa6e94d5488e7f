internal import CLibevent
internal import Glibc
internal import Synchronization

/// Everything that other threads have posted to a loop, and the loop has not read yet.
///
/// Any thread may post; only the loop drains. Posting to a mailbox that already holds something
/// makes no system call, so a burst costs one wake-up.
final class LoopMailbox: Sendable {
    /// Everything posted since the last drain.
    struct Contents: Sendable {
        var replies: [AddressedReply] = []
        /// The loop runs these in its own thread, in this order.
        var actions: [@Sendable (EventLoop) -> Void] = []

        var isEmpty: Bool { replies.isEmpty && actions.isEmpty }
    }

    /// An eventfd that is readable while something may be waiting.
    let wakeDescriptor: Int32
    private let contents = Mutex(Contents())

    init() {
        wakeDescriptor = eventfd(0, Int32(EFD_NONBLOCK) | Int32(EFD_CLOEXEC))
        precondition(wakeDescriptor >= 0, "eventfd failed: errno \(errno)")
    }

    deinit { close(wakeDescriptor) }

    func post(_ replies: [AddressedReply]) { change { $0.replies += replies } }

    func post(_ action: @escaping @Sendable (EventLoop) -> Void) {
        change { $0.actions.append(action) }
    }

    private func change(_ change: (inout Contents) -> Void) {
        let mustWake = contents.withLock { contents in
            let wasEmpty = contents.isEmpty
            change(&contents)
            return wasEmpty && !contents.isEmpty
        }
        if mustWake { eventfd_write(wakeDescriptor, 1) }
    }

    /// Loop thread only. Must come before `drain`: a later post then wakes the loop again.
    func acknowledgeWake() {
        var count: eventfd_t = 0
        _ = unsafe eventfd_read(wakeDescriptor, &count)
    }

    /// Loop thread only. Swaps the contents with `emptied`, so that the storage of both is reused.
    func drain(into emptied: inout Contents) {
        assert(emptied.isEmpty, "what was drained before has not been dealt with")
        contents.withLock { contents in
            if !contents.isEmpty { swap(&emptied, &contents) }
        }
    }
}
