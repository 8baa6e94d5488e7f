import Foundation

/// Why a test cannot go on.
package struct Failure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// How long a test waits for what is to happen at once. A sanitizer makes a node many times slower.
package let patienceSeconds: Double =
    ["ASAN_OPTIONS", "TSAN_OPTIONS"].contains { ProcessInfo.processInfo.environment[$0] != nil }
    ? 60 : 10

/// Whether `condition` becomes true within the time. It is asked again and again, so it should look
/// at something that another process or thread changes.
package func eventually(
    within seconds: Double = patienceSeconds, _ condition: () throws -> Bool
) rethrows -> Bool {
    let end = DispatchTime.now() + seconds
    while true {
        if try condition() { return true }
        if DispatchTime.now() > end { return false }
        // Leaves the processor to whom we wait for.
        _ = poll(nil, 0, 2)
    }
}

/// The same for asynchronous tests. Other tasks can use the thread meanwhile.
package func eventuallyAsync(
    within seconds: Double = patienceSeconds, _ condition: () async throws -> Bool
) async throws -> Bool {
    let end = ContinuousClock.now + .seconds(seconds)
    while ContinuousClock.now < end {
        if try await condition() { return true }
        try await Task.sleep(for: .milliseconds(10))
    }
    return try await condition()
}

/// Seconds that `action` takes.
package func seconds(_ action: () throws -> Void) rethrows -> Double {
    let start = DispatchTime.now().uptimeNanoseconds
    try action()
    return Double(DispatchTime.now().uptimeNanoseconds - start) / 1e9
}
