/// The warm-up of one app: a new instance has an eighth, a quarter and a half of its weight, for a
/// third of the window each.
///
/// Steps begin only at the app's *ticks*, which are a third of the window apart on the wall clock.
/// So all nodes take the same steps without a message, and any number of new instances wake the
/// app's consumers once for each tick.
struct WarmUp: Equatable {
    private let tickLength: TimeSpan
    /// The time of tick 0. It differs from app to app, so that not all apps change at once.
    private let origin: WallTime
    /// When the rule was set. An instance that was serving by then keeps its whole weight.
    private let since: WallTime

    init(window: TimeSpan, since: WallTime, for app: AppKey) {
        tickLength = window / SplitWeights.warm
        let offset = ByteHash.common.wide(app.packed.span) % UInt64(tickLength.nanoseconds)
        (origin, self.since) = (WallTime(Int64(offset)), since)
    }

    /// Not the epoch itself, which marks an instance that has returned to a refilling node.
    static let longAgo = WallTime.epoch + TimeSpan.second

    /// A wrong clock has made this time. As a start it would begin a warm-up when it comes, and
    /// hide every restart until then. So such a time counts as long ago.
    static func isAhead(_ time: WallTime, of wall: WallTime) -> Bool {
        time > wall + TimeSpan.minute
    }

    func applies(toStart start: WallTime, at wall: WallTime) -> Bool {
        start > (Self.isAhead(since, of: wall) ? Self.longAgo : since)
    }

    /// An instance's step, and whether a later tick changes it. A start that lies more than a
    /// window ahead comes from a wrong clock, and counts as warm.
    func step(ofStart start: WallTime, at wall: WallTime) -> (step: Int, changes: Bool) {
        guard applies(toStart: start, at: wall) else { return (SplitWeights.warm, false) }
        let age = tick(at: wall) - (tick(at: start - .nanosecond) + 1)
        let warm = Int64(SplitWeights.warm)
        return (Int(age < -warm - 1 ? warm : min(max(0, age), warm)), age < warm)
    }

    func timeToNextTick(from wall: WallTime) -> TimeSpan {
        min(origin + tickLength * tick(at: wall) + tickLength - wall, tickLength)
    }

    /// Nil if an instance that was warm may not be so any more, which takes a wrong clock.
    func ticks(from old: WallTime, to new: WallTime) -> Int64? {
        let count = tick(at: new) - tick(at: old)
        let isSteady = count >= 0 && Self.isAhead(since, of: old) == Self.isAhead(since, of: new)
        return isSteady ? count : nil
    }

    private func tick(at wall: WallTime) -> Int64 { max(.zero, wall - origin) / tickLength }
}
