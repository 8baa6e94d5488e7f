package import Dispatch
package import Testing

extension DispatchSemaphore {
    /// Waits for a signal from the code under test, and fails the test if none comes. A time limit
    /// of the test could not end a plain `wait`.
    package func expectSignal(sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(wait(timeout: .now() + 120) == .success, sourceLocation: sourceLocation)
    }
}
