/// One application across its zones. It exists while it has instances, or polls that wait for it.
struct App {
    /// Roughly the memory that an app takes without its instances.
    static let byteCount = 382

    /// What a vacant slot holds.
    static var vacant: App {
        App(key: AppKey(packed: [0, 0]), timestamp: LatestTimestamp())
    }

    let key: AppKey
    private(set) var timestamp: LatestTimestamp
    /// Sorted by name. An empty zone stays until its waiters have been woken.
    private(set) var zones: [ZoneGroup] = []
    /// While a review commits over several steps: the zones with its commits, as the slots have
    /// them. `zones` gets only the other changes meanwhile, so no reader sees half of a rule.
    private(set) var staged: [ZoneGroup]?
    private(set) var instanceCount = 0
    /// Unlisted instances are in no zone, but only here.
    var unlisted: [InstanceKey: Instance] = [:]
    /// The states of all instances, unlisted instances included, but not of superseded instances.
    var states = StateCounts()
    /// The exclusive or of the `contentHash` of every instance in `zones`.
    private(set) var content: UInt64 = 0
    /// What consumers see beside the instances. `Traffic` sets this, and the next four.
    var schedule: ZoneSchedule?
    var steered: SteeredApp?
    var shaping: Shaping?
    /// The keys of the evacuations and the split that the app is exempt from.
    var exemptions: [InstanceKey] = []
    /// What the weights in `zones` follow. It lags behind `shaping` until a review has ended.
    private(set) var weighting: Weighting?
    /// Whether the zones add up their weights, which only a spill-over and the Go SDK need.
    var weighsZones = false {
        didSet {
            for index in zones.indices {
                zones[index].weigh(weighsZones)
                staged?[index].weigh(weighsZones)
            }
        }
    }
    /// The views that readers asked for since the last write, one per kind of query.
    var views: [AppView] = []
    /// The same for deltas, one for each kind of query and cursor.
    var deltas: [AppView] = []
    /// See `Cursor.change`. Counts also the writes that wake nobody.
    private(set) var lastChange: UInt64 = 0
    /// Counts the restarts of instances that have changed no list, and wraps around.
    var restarts: UInt16 = 0
    var deltaLog: DeltaLog?
    /// The application is in `Watches.aging`: the node will drop its old views.
    var isAging = false

    init(key: AppKey, timestamp: LatestTimestamp) {
        self.key = key
        self.timestamp = timestamp
    }

    var deltaLogCount: Int { deltaLog?.count ?? 0 }

    /// A delta reads the slots, so it would show staged commits.
    func hasDeltaLog(since change: UInt64) -> Bool {
        change >= deltaLog?.oldest ?? .max && staged == nil
    }

    func zoneIndex(_ name: Span<UInt8>) -> Int? {
        // A handful of zones, and at most `NodeSettings.zonesPerAppMax`: a walk beats a search.
        for index in zones.indices where zones[index].name.holdsSame(as: name) { return index }
        return nil
    }

    private func zoneIndex(of key: InstanceKey) -> Int? {
        zoneIndex(key.packed.span.extracting(key.zone.range))
    }

    /// The `latest_timestamp` that a reader of `zone` (nil: all) gets.
    func latest(in zone: [UInt8]? = nil) -> Int64 {
        var content = content
        if let zone { content = zones.first { $0.name == zone }?.content ?? 0 }
        return timestamp.value(for: content ^ (schedule?.digest ?? 0))
    }

    /// What the app adds to the content of its catalog.
    var catalogContent: UInt64 {
        instanceCount == 0 ? 0 : content ^ (schedule?.digest(of: key) ?? 0)
    }

    /// How many instances a reader would see.
    func count(in zone: [UInt8]?, _ statuses: UInt8) -> Int {
        if let zone {
            guard let index = zones.firstIndex(where: { $0.name == zone }) else { return 0 }
            return zones[index].count(of: statuses)
        }
        var sum = 0
        for index in zones.indices { sum += zones[index].count(of: statuses) }
        return sum
    }

    /// The zones that take traffic. Only healthy instances weigh, unless the app has none. Without
    /// `weighsZones`, a zone weighs 1 or 0.
    var zoneWeights: [ZoneWeight] {
        let hasHealthy = zones.contains { $0.healthy.count > 0 }
        return zones.filter { $0.up.count > 0 }.map { zone in
            let counted = hasHealthy ? zone.healthy : zone.up
            let weight = weighsZones ? counted.weight : Int64(counted.count.signum())
            return ZoneWeight(
                name: zone.name, weight: weight, capacity: Int64(zone.capacity),
                listedWeight: zone.listedWeight)
        }
    }

    mutating func take(_ weighting: Weighting?) {
        self.weighting = weighting
        for index in zones.indices {
            let position = weighting?.shape.names.firstIndex(of: zones[index].name)
            let shape = position.flatMap { weighting?.shape.zones[$0] }
            let capacity = Int32(shape?.capacity ?? ZoneGroup.fullCapacity)
            if zones[index].capacity != capacity { zones[index].capacity = capacity }
        }
    }

    /// Whether a zone gets requests from callers in one of the app's zones, in a zone that its
    /// schedule names, or in one of `callers`.
    func hasShare(_ zone: [UInt8], callers: [String]) -> Bool {
        guard let schedule, let index = zones.firstIndex(where: { $0.name == zone }) else {
            return true
        }
        let weights: [[Int64]] = zones.map { $0.up.count > 0 ? [1] : [] }
        let all = [zone] + zones.map(\.name) + schedule.rules.map(\.caller)
        return (all + callers.map { Array($0.utf8) }).contains { caller in
            let shares = schedule.shares(from: caller, to: zones.lazy.map(\.name))
            let own = zones.firstIndex { $0.name == caller }
            return Balancing.weights(of: weights, shares: shares, own: own).finals[index].first ?? 0
                > 0
        }
    }

    /// Whether the application has an instance in `zone` (nil: in any zone), whatever its status.
    func isPresent(in zone: [UInt8]?) -> Bool {
        guard let zone else { return instanceCount > 0 }
        return zones.contains { $0.name == zone && $0.count > 0 }
    }

    /// The instances at these positions, if they are counted through all zones.
    func instances(at positions: Range<Int>) -> [Instance] {
        var instances: [Instance] = []
        var start = 0
        for block in zones.lazy.flatMap(\.blocks) {
            let wanted = positions.clamped(to: start..<start + block.count)
            instances += wanted.map { block[$0 - start].instance }
            start += block.count
        }
        return instances
    }

    mutating func add(_ slot: Slot, _ instance: Instance, in census: inout Census) {
        let index = zoneIndex(of: instance.key) ?? insertZone(of: instance.key)
        instanceCount += 1
        content ^= instance.contentHash
        zones[index].insert(instance, slot: slot)
        let isFirst = zones[index].count == 1
        if isFirst { zones[index].isInCensus = census.hasRoom(for: instance.key) }
        staged?[index].insert(instance, slot: slot)
        staged?[index].isInCensus = zones[index].isInCensus
        census.count(instance, of: zones[index], by: 1, apps: isFirst ? 1 : 0)
    }

    mutating func remove(_ instance: Instance, in census: inout Census) {
        guard let index = zoneIndex(of: instance.key) else {
            preconditionFailure("removed an instance from a zone its application is not in")
        }
        instanceCount -= 1
        content ^= zones[index].remove(instance).contentHash
        staged?[index].remove(instance)
        census.count(instance, of: zones[index], by: -1, apps: zones[index].count == 0 ? -1 : 0)
    }

    mutating func replace(
        _ old: Instance, by new: Instance, isOfReview: Bool, in census: inout Census
    ) {
        guard let index = zoneIndex(of: new.key) else { return }
        staged?[index].replace(old, by: new)
        if staged == nil || !isOfReview {
            let before = staged == nil ? old : zones[index].instance(old.key)
            let after = before === old ? new : Self.carry(from: old, to: new, onto: before)
            content ^= before.contentHash ^ after.contentHash
            zones[index].replace(before, by: after)
        }
        if old.status == new.status, old.isPlacedByNode == new.isPlacedByNode { return }
        census.count(old, of: zones[index], by: -1)
        census.count(new, of: zones[index], by: 1)
    }

    /// What readers see of a change to an instance that has a staged weight or exclusion.
    private static func carry(from old: Instance, to new: Instance, onto shown: Instance)
        -> Instance
    {
        var draft = new.draft
        if new.shapedWeight == old.shapedWeight { draft.conditions.weight = shown.shapedWeight }
        if new.exclusion == old.exclusion { draft.conditions.exclusion = shown.exclusion }
        return Instance(draft)
    }

    mutating func beginStaging() { if staged == nil { staged = zones } }

    /// Returns whether anything was staged.
    mutating func endStaging() -> Bool {
        guard let groups = staged.take() else { return false }
        zones = groups
        content = groups.reduce(0) { $0 ^ $1.content }
        return true
    }

    /// Gives the application a new timestamp, because consumers are to see a change. `version`:
    /// that of the write that made the change; nil if no write did.
    mutating func change(version: RecordVersion?) {
        timestamp.change(version: version)
        dropViews()
    }

    /// See `LatestTimestamp.clamp`.
    mutating func clamp(to wall: WallTime) {
        timestamp.clamp(to: wall)
        dropViews()
    }

    /// Drops the outdated views, but keeps the timestamp, because consumers see no change.
    mutating func dropViews() {
        views.removeAll()
        if !deltas.isEmpty { deltas = [] }
    }

    /// `key`: nil for the schedule.
    mutating func note(_ key: InstanceKey?, change: UInt64) {
        lastChange = change
        deltaLog?.append(key, change: change, countMax: instanceCount / 2 + 16)
    }

    mutating func dropEmptyZones() {
        zones.removeAll { $0.count == 0 }
        staged?.removeAll { $0.count == 0 }
    }

    private mutating func insertZone(of key: InstanceKey) -> Int {
        let name = key.packed.copy(key.zone)
        let index = zones.firstIndex { name.precedes($0.name) } ?? zones.count
        zones.insert(ZoneGroup(name: name), at: index)
        zones[index].weigh(weighsZones)
        staged?.insert(zones[index], at: index)
        return index
    }
}
