internal import Dispatch

/// Does the same again and again on a queue of its own, for as long as the process runs.
func repeatEvery(milliseconds: Int, _ name: String, _ action: @escaping @Sendable () -> Void) {
    let queue = DispatchQueue(label: "discovery.\(name)")
    @Sendable func wait() {
        queue.asyncAfter(deadline: .now() + .milliseconds(milliseconds)) {
            action()
            wait()
        }
    }
    wait()
}
