/// A timer that fires once. Loop thread only. Owned by `EventLoop.delays` until then.
@safe final class Delay: Socket {
    private let action: () -> Void

    fileprivate init(_ loop: EventLoop, action: @escaping () -> Void) {
        self.action = action
        super.init(loop)
    }

    override func timedOut() {
        loop.later(action)
        cancel()
    }

    func cancel() {
        release()
        loop.delays[ObjectIdentifier(self)] = nil
    }
}

extension EventLoop {
    /// Calls `action` at this time of `monotonicNanoseconds`, unless the loop stops before. Loop
    /// thread only.
    package func at(_ time: UInt64, _ action: @escaping () -> Void) {
        preconditionOnLoop()
        if hasStopped { return }
        let delay = Delay(self, action: action)
        delays[ObjectIdentifier(delay)] = delay
        delay.open(-1, wakingWhen: [])
        delay.timeLimit = .until(time)
    }
}
