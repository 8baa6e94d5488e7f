/// One reading of both clocks. The caller of `Node` reads them; Core never does.
package struct Moment: Equatable, Sendable {
    /// For timestamps that clients and peers see. May jump either way.
    package var wall: WallTime
    /// For leases and polls. Never jumps.
    package var monotonic: Instant

    package init(wall: WallTime, monotonic: Instant) {
        self.wall = wall
        self.monotonic = monotonic
    }
}
