/// The state of one app's review. A review files the changed instances under their cohorts, makes
/// an `AppPlan`, and commits what differs from the plan. Filing and committing go by slices.
///
/// A large app keeps this state between reviews, so that a change costs the same at any size.
struct AppReview {
    /// A plan that is being committed.
    struct Pass {
        let plan: AppPlan
        /// The last slot is committed first.
        var pending: [Slot]
        var hasChanges = false
    }

    private static let promptChangesMax = 256
    private static let postponement = TimeSpan.second

    let app: AppKey
    let shaping: Shaping?
    /// Without exemptions.
    let exclusions: Exclusions
    /// See `TrafficReviews.generation`.
    private let generation: Int
    /// The time for which cohorts are derived. It stands still during a pass.
    private(set) var wall: WallTime
    var index: CohortIndex
    var unfiled: [Slot] = []
    var pass: Pass?
    private var changesSinceSlice = 0
    private var lastPlan: AppPlan?
    private(set) var postponedUntil: Instant?

    init(
        of app: AppKey, _ groups: [ZoneGroup], _ shaping: Shaping?, _ evacuations: EvacuationIndex,
        generation: Int, at wall: WallTime
    ) {
        (self.app, self.shaping) = (app, shaping)
        (self.generation, self.wall) = (generation, wall)
        exclusions = Exclusions(of: app, evacuations, shaping?.split)
        unfiled = groups.flatMap(\.slots).reversed()
        index = CohortIndex(capacity: unfiled.count)
    }

    var isFinished: Bool { pass == nil && unfiled.isEmpty }

    mutating func noteChange(of slot: Slot) {
        changesSinceSlice += 1
        if pass == nil { unfiled.append(slot) } else { pass?.pending.append(slot) }
    }

    mutating func abandonPass() { unfiled += pass.take()?.pending ?? [] }

    /// A slice grows by the changes since the last slice, so writes cannot outrun the review.
    mutating func takeChangeCount() -> Int { exchange(&changesSinceSlice, with: 0) }

    /// Moves on to the present. Returns false if all instances have to be filed anew.
    mutating func catchUp(with shaping: Shaping?, generation: Int, at now: WallTime) -> Bool {
        guard generation == self.generation, shaping?.split == self.shaping?.split,
            shaping?.warmUp == self.shaping?.warmUp
        else { return false }
        let before = exchange(&wall, with: now)
        guard let warmUp = shaping?.warmUp else { return true }
        guard let ticks = warmUp.ticks(from: before, to: now) else { return false }
        if ticks > 0 {
            for group in index.groups where group.key.cohort.place.isWarming {
                unfiled += group.slots
            }
        }
        return true
    }

    /// Begins a pass, and returns the keys of the instances that it will change.
    ///
    /// A large correction of weights that are still accurate waits. Otherwise an instance that
    /// comes and goes at the edge of a rounding would change its whole subset each time.
    mutating func begin(_ new: AppPlan, at now: Instant) -> [CohortIndex.Key] {
        var plan = new
        var outdated = index.groups.filter { new.changes($0.key) }
        let end = postponedUntil.take() ?? now + Self.postponement
        if outdated.reduce(0, { $0 + $1.slots.count }) > Self.promptChangesMax, now < end,
            let lastPlan, new.isClose(to: lastPlan)
        {
            (plan, postponedUntil) = (lastPlan, end)
            outdated = index.groups.filter { lastPlan.changes($0.key) }
        }
        // bilibili nodes get each commit alone, and must not find the app empty in between.
        // Healthy instances return first, because an urgent review may show only its first slice.
        let listed = outdated.filter { plan.exclusions.lists($0.key.cohort) }
        let ordered =
            listed.filter { $0.key.cohort.standing == .healthy }
            + listed.filter { $0.key.cohort.standing != .healthy && $0.key.cohort.standing.isUp }
            + outdated.filter {
                !plan.exclusions.lists($0.key.cohort) || !$0.key.cohort.standing.isUp
            }
        pass = Pass(plan: plan, pending: ordered.flatMap(\.slots).reversed())
        lastPlan = plan
        return outdated.map(\.key)
    }
}
