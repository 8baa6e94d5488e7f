/// Limits the log lines about each subject in a minute, so that a flood of requests is no flood of
/// lines.
package struct LogThrottle<Subject: Hashable & Sendable>: Sendable {
    private struct Window {
        /// Monotonic.
        var end = Instant.min
        /// The hash of each line that was admitted, if it had one.
        var lines: [Int?] = []
        var suppressed = 0
    }

    private let linesMax: Int
    private let repeatsMax: Int
    private let subjectsMax: Int
    /// When ended windows may be removed next. Looking for them takes a while if there are many.
    private var nextPruning = Instant.min
    private var windows: [Subject: Window] = [:]

    /// `repeatsMax`: how many of a subject's lines may have the same hash. Subjects beyond
    /// `subjectsMax` in a minute get no line.
    package init(linesMax: Int = 1, repeatsMax: Int = .max, subjectsMax: Int = 1_000) {
        self.subjectsMax = subjectsMax
        self.linesMax = linesMax
        self.repeatsMax = repeatsMax
    }

    package var subjectCount: Int { windows.count }

    package func contains(_ subject: Subject) -> Bool { windows[subject] != nil }

    /// Counts a line, and returns whether it may be written. A line without a hash is no repeat.
    package mutating func admits(_ subject: Subject, hash: Int? = nil, at now: Instant) -> Bool {
        if windows.count >= subjectsMax, now >= nextPruning {
            nextPruning = now + TimeSpan.second
            windows = windows.filter { now < $0.value.end }
        }
        if windows.count >= subjectsMax, !contains(subject) { return false }
        var window = windows.removeValue(forKey: subject) ?? Window()
        defer { windows[subject] = window }
        if now >= window.end { (window.end, window.lines) = (now + TimeSpan.minute, []) }
        let repeats = hash == nil ? 0 : window.lines.count { $0 == hash }
        if window.lines.count >= linesMax || repeats >= repeatsMax {
            window.suppressed += 1
            return false
        }
        window.lines.append(hash)
        return true
    }

    /// Forgets all subjects. Returns the number of suppressed lines of those that have any.
    package mutating func reset() -> [Subject: Int] {
        exchange(&windows, with: [:]).mapValues(\.suppressed).filter { $0.value > 0 }
    }
}
