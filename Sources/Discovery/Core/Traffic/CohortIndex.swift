/// The instances of one app, grouped by their cohort and by what the rules have given them so far.
/// A review thus finds the outdated instances without a look at the others.
struct CohortIndex {
    struct Key: Hashable {
        let zone: [UInt8]
        let cohort: Cohort
        let exclusion: InstanceKey?
        let weight: ShapedWeight?
        /// Whether the exclusion has to be committed again, for bilibili nodes.
        let lacksMark: Bool

        func hash(into hasher: inout Hasher) {
            hasher.combine(ByteHash.common.wide(zone.span))
            hasher.combine(cohort)
        }
    }

    struct Group {
        let key: Key
        var slots: [Slot] = []
    }

    /// An empty group is vacant.
    private var all: [Group] = []
    private var vacant: [Int] = []
    /// Neither dictionary is walked.
    private var indices: [Key: Int] = [:]
    private var places: [Slot: (group: Int32, position: Int32)] = [:]

    var groupCount: Int { indices.count }
    var groups: [Group] { all.filter { !$0.slots.isEmpty } }

    /// Sorted by name.
    var zones: [ZoneCohorts] {
        Dictionary(grouping: groups, by: \.key.zone)
            .map { ZoneCohorts(name: $0, members: $1.map { ($0.key.cohort, $0.slots.count) }) }
            .sorted { $0.name.precedes($1.name) }
    }

    init(capacity: Int) { places.reserveCapacity(capacity) }

    /// `key`: nil for a slot that no longer has an instance of the app.
    mutating func file(_ slot: Slot, under key: Key?) {
        remove(slot)
        guard let key else { return }
        let index = indices[key] ?? addGroup(key)
        places[slot] = (Int32(index), Int32(all[index].slots.count))
        all[index].slots.append(slot)
    }

    private mutating func addGroup(_ key: Key) -> Int {
        let index = vacant.popLast() ?? all.count
        if index == all.count { all.append(Group(key: key)) } else { all[index] = Group(key: key) }
        indices[key] = index
        return index
    }

    private mutating func remove(_ slot: Slot) {
        guard let place = places.removeValue(forKey: slot) else { return }
        let index = Int(place.group)
        let last = all[index].slots.removeLast()
        if last != slot {
            all[index].slots[Int(place.position)] = last
            places[last] = place
        }
        guard all[index].slots.isEmpty else { return }
        all[index].slots = []
        indices[all[index].key] = nil
        vacant.append(index)
    }
}
