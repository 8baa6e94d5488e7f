/// Chooses what a full table forgets, so that one app's churn costs only that app its entries.
///
/// The envs of load tests give way first, then the env that has the most, and in it the app that
/// has the most. An app loses its entries in the order in which they came. Envs or apps that have
/// at most `floor` count as equal, and the oldest entry among them goes. Otherwise retired apps
/// would keep their entries for ever, and leave a living app no room for one deployment.
///
/// Each change takes O(log n) in the number of apps.
struct FairShares {
    private struct Entry {
        var app: UInt32 = 0
        /// The neighbours in the app.
        var previous: UInt32?
        var next: UInt32?
        var weight: Int32 = 0
        /// Nil while the slot is vacant.
        var order: Int64?
    }

    private struct Rank: Comparable {
        let weight: Int
        let order: Int64

        static func < (one: Rank, other: Rank) -> Bool {
            (other.weight, one.order) < (one.weight, other.order)
        }
    }

    /// A root, an env or an app. An env or an app exists while it has entries.
    private struct Group {
        var name: [UInt8] = []
        var parent: UInt32?
        var weight = 0
        /// A group that ends leaves this time to its parent, and a new group inherits it.
        var droppedUntil = Int64.min
        /// The envs of a root, or the apps of an env.
        var members = SlotHeap<Rank>()
        /// The entries of an app.
        var first: UInt32?
        var last: UInt32?
    }

    private static let (loadTests, others): (UInt32, UInt32) = (0, 1)

    private let floor: Int
    private var entries = PagedArray<Entry>()
    private var groups = [Group(), Group()]
    private var vacantGroups: [UInt32] = []
    private var places: [Int32] = []
    /// The envs and apps by their packed names. Never walked.
    private var ids: [[UInt8]: UInt32] = [:]

    init(floor: Int) { self.floor = floor }

    var weight: Int { self[Self.loadTests].weight + self[Self.others].weight }
    var holdsLoadTest: Bool { self[Self.loadTests].weight > 0 }

    /// The slot that has to go next.
    var victim: UInt32? {
        var id = holdsLoadTest ? Self.loadTests : Self.others
        while let member = self[id].members.first { id = member.slot }
        return self[id].first
    }

    /// Nil if the slot is vacant.
    func order(of slot: UInt32) -> Int64? { entries[Int(slot)].order }

    /// The latest time that `remove` was given for an entry that may have been the app's.
    func droppedUntil(of app: AppKey) -> Int64 {
        self[ids[app.packed] ?? ids[Self.envName(of: app)] ?? Self.root(of: app)].droppedUntil
    }

    /// The slot must be vacant. `order` is lower for an older entry.
    mutating func add(_ slot: UInt32, of app: AppKey, order: Int64, weight: Int = 1) {
        let id =
            ids[app.packed]
            ?? group(app.packed, in: group(Self.envName(of: app), in: Self.root(of: app)))
        while entries.count <= slot { entries.append(Entry()) }
        let last = exchange(&self[id].last, with: slot)
        entries[Int(slot)] = Entry(app: id, previous: last, weight: Int32(weight), order: order)
        if let last { entries[Int(last)].next = slot } else { self[id].first = slot }
        grow(id, by: weight)
    }

    /// `droppedUntil`: the entry's time, if it goes for lack of room.
    mutating func remove(_ slot: UInt32, droppedUntil: Int64 = .min) {
        let entry = exchange(&entries[Int(slot)], with: Entry())
        precondition(entry.order != nil, "the slot is vacant")
        let (id, previous, next) = (entry.app, entry.previous, entry.next)
        if let previous { entries[Int(previous)].next = next } else { self[id].first = next }
        if let next { entries[Int(next)].previous = previous } else { self[id].last = previous }
        self[id].droppedUntil = max(self[id].droppedUntil, droppedUntil)
        grow(id, by: -Int(entry.weight))
    }

    private subscript(id: UInt32) -> Group {
        _read { yield groups[Int(id)] }
        _modify { yield &groups[Int(id)] }
    }

    private static func root(of app: AppKey) -> UInt32 { app.isOfLoadTest ? loadTests : others }

    private static func envName(of app: AppKey) -> [UInt8] {
        Array(app.packed[..<app.env.range.upperBound])
    }

    private mutating func group(_ name: [UInt8], in parent: UInt32) -> UInt32 {
        if let id = ids[name] { return id }
        let id = vacantGroups.popLast() ?? UInt32(groups.count)
        let group = Group(name: name, parent: parent, droppedUntil: self[parent].droppedUntil)
        if id == groups.count { groups.append(group) } else { self[id] = group }
        ids[name] = id
        return id
    }

    /// Ranks the group and its ancestors anew, and ends those that are empty.
    private mutating func grow(_ id: UInt32, by weight: Int) {
        self[id].weight += weight
        guard let parent = self[id].parent else { return }
        let oldest = self[id].first.flatMap(order) ?? self[id].members.first?.rank.order
        let rank = oldest.map { Rank(weight: max(self[id].weight, floor), order: $0) }
        groups[Int(parent)].members.set(id, to: rank, places: &places)
        if rank == nil {
            self[parent].droppedUntil = max(self[parent].droppedUntil, self[id].droppedUntil)
            ids[self[id].name] = nil
            vacantGroups.append(id)
        }
        grow(parent, by: weight)
    }
}
