internal import Synchronization

/// Holds a callback that is set once its receiver exists. Callable from any thread.
///
/// A function type must not be named as the value of a `Mutex`: Swift 6.3 then wraps the function
/// in more thunks at every `withLock`, until a call overflows the stack. Generic code does not.
package final class CallbackSlot<Function: Sendable>: Sendable {
    private let slot = Mutex<Function?>(nil)

    package init() {}

    package var function: Function? {
        get { slot.withLock { $0 } }
        set { slot.withLock { $0 = newValue } }
    }

    /// Lends the function, if there is one. Whoever sets another waits meanwhile.
    package func use(_ body: (Function) -> Void) {
        slot.withLock { if let function = $0 { body(function) } }
    }
}
