internal import Glibc

/// Runs `work` in a new thread, which `top` and `perf` show under that name. The caller joins or
/// detaches the thread.
func startThread(
    named name: String, _ work: @escaping @Sendable () -> Void
) throws(LoopError) -> pthread_t {
    var thread = pthread_t()
    // The thread takes over this retain.
    let start = unsafe Unmanaged.passRetained(ThreadStart(name: name, work: work))
    let code = unsafe pthread_create(&thread, nil, threadStarted, start.toOpaque())
    if code == 0 { return thread }
    unsafe start.release()
    throw LoopError("start a thread", errno: code)
}

private final class ThreadStart {
    let name: String
    let work: () -> Void

    init(name: String, work: @escaping () -> Void) { (self.name, self.work) = (name, work) }
}

private func threadStarted(_ context: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    guard let context = unsafe context else { preconditionFailure("a thread without work") }
    let start = unsafe Unmanaged<ThreadStart>.fromOpaque(context).takeRetainedValue()
    // glibc's pthread_setname_np is not visible to Swift.
    let file = unsafe open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
    if file >= 0 {
        _ = unsafe write(file, start.name, start.name.utf8.count)
        close(file)
    }
    start.work()
    return nil
}
