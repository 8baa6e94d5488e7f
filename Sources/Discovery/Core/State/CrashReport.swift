/// States that the ports of an instance with a lease refuse connections, or that this has ended.
///
/// A report has a version of its own, so it never competes with a write. It is about one
/// registration: it outlasts every update, and says nothing of the next process.
package struct CrashReport: Equatable, Sendable {
    /// Critical for a crash, and passing for its end. `since` is the version, and zero in a report
    /// from a node of 2.0.
    package var health: Health
    /// The `Instance.registered` of the process.
    package var registered: WallTime
    /// How long ago the report was made, at least: the time in transit is not known.
    package var age: TimeSpan

    package init(health: Health, registered: WallTime, age: TimeSpan) {
        (self.health, self.registered, self.age) = (health, registered, age)
    }
}
