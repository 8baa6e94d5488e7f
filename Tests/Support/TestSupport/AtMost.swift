import Synchronization
public import Testing

/// Lets only so many test cases of a suite and its inner suites run at a time. The others wait in
/// the order of their arrival, before any of their deadlines begins.
public struct AtMost: SuiteTrait, TestTrait, TestScoping {
    fileprivate let places: Places

    public var isRecursive: Bool { true }

    public func provideScope(
        for test: Test, testCase: Test.Case?, performing body: @Sendable () async throws -> Void
    ) async throws {
        await places.take()
        defer { places.giveBack() }
        try await body()
    }
}

extension Trait where Self == AtMost {
    /// For tests with real processes, in all targets together. Six tests keep two cores busy; with
    /// more, the programs that they start miss their deadlines.
    public static var sixAtATime: AtMost { AtMost(places: .ofProcesses) }
}

private final class Places: Sendable {
    static let ofProcesses = Places(6)

    private let state: Mutex<(free: Int, waiting: [CheckedContinuation<Void, Never>])>

    init(_ count: Int) { state = Mutex((count, [])) }

    func take() async {
        await withCheckedContinuation { continuation in
            state.withLock { state in
                guard state.free > 0 else { return state.waiting.append(continuation) }
                state.free -= 1
                continuation.resume()
            }
        }
    }

    func giveBack() {
        state.withLock { state in
            if state.waiting.isEmpty {
                state.free += 1
            } else {
                state.waiting.removeFirst().resume()
            }
        }
    }
}
