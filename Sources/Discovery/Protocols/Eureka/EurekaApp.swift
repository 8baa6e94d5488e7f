internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// An app as Eureka's clients hold it: by its name in capitals, with one instance for each ID.
struct EurekaApp {
    /// Orders the items of an app, and names each from one list to the next.
    enum Place: Comparable {
        case start
        case instance(Rank, ListedKey)
        case deleted(ID)
        case marker(Int)
        case refilled(Rank, ListedKey)
        case end
    }

    enum Rank: Comparable { case up, waiting }

    struct ID: Comparable {
        let bytes: [UInt8]

        static func < (one: ID, other: ID) -> Bool { one.bytes.precedes(other.bytes) }
    }

    /// With the name of the app, all that an entry is written from.
    enum Item: Equatable {
        /// Nil: the action follows from the instance.
        case present(Instance, EurekaAction?)
        /// With the instance as it was, if that is remembered.
        case gone(InstanceKey, Instance?)
        case marker(EurekaAction)

        static func == (one: Item, other: Item) -> Bool {
            switch (one, other) {
            case (.present(let a, let x), .present(let b, let y)): a === b && x == y
            case (.gone(let x, let a), .gone(let y, let b)): a === b && x == y
            case (.marker(let x), .marker(let y)): x == y
            default: false
            }
        }
    }

    /// Sorted by place.
    typealias Items = [(place: Place, item: Item)]

    let name: String
    var instances: [Instance]
    /// Whether every instance shows a weight. Spring takes 1 for a missing weight and kratos 100.
    /// Among Eureka's own instances that is as in Eureka, but other protocols mean 10.
    let showsAllWeights: Bool

    /// Lists one instance for each ID, the first that is up. IDs repeat across zones and spellings,
    /// and a client that kept only one would never agree with the hash.
    init(_ name: String, _ all: [Instance]) {
        var seen = Set<ArraySlice<UInt8>>(minimumCapacity: all.count)
        let ordered = all.filter { $0.status == .up } + all.filter { $0.status != .up }
        (self.name, instances) = (name, ordered.filter { seen.insert($0.id).inserted })
        showsAllWeights = instances.contains { !$0.isFromEureka }
    }

    /// The apps of instances that are in the order of the catalog, sorted by name.
    static func all(of instances: [Instance]) -> [EurekaApp] {
        Dictionary(grouping: instances, by: \.key.app)
            .sorted { $0.key.precedes(before: $1.key) }
            .reduce(into: [String: [Instance]]()) { all, app in
                if let name = name(of: app.key) { all[name, default: []] += app.value }
            }
            .map { EurekaApp($0, $1) }
            .sorted { $0.name < $1.name }
    }

    /// Nil for the apps of the registry itself, which are no services.
    static func name(of key: AppKey) -> String? {
        if Node.isNodesApp(key.packed.span) || MachineRecords.isRecord(key.packed.span) {
            return nil
        }
        return String(decoding: key.packed[key.appid.range], as: UTF8.self).uppercased()
    }

    var items: Items { Self.items(instances, .added) }

    /// `changes`: those of this app, the latest first. Where the node has not remembered every
    /// change, all instances count as changed. A client that then keeps a deleted one finds that
    /// the hash differs.
    func delta(_ changes: [RecentChanges.Change], isComplete: Bool, refills: Bool) -> Items {
        var latest = Dictionary(changes.map { ($0.key.id, $0) }) { first, _ in first }
        // `showsAllWeights` may have changed, and with it the instances that have sent no weight.
        let mayReweigh =
            changes.contains { $0.removed?.isFromEureka == false }
            || (showsAllWeights && instances.contains { latest[$0.id] != nil && !$0.isFromEureka })
        let changed = instances.filter {
            latest.removeValue(forKey: $0.id) != nil || !isComplete
                || (mayReweigh && $0.isFromEureka && $0.shown.value(for: "weight") == nil)
        }
        let deleted: Items = latest.map { id, change in
            (Place.deleted(ID(bytes: Array(id))), Item.gone(change.key, change.removed))
        }
        let items =
            Self.items(changed, refills ? .deleted : nil) + deleted.sorted { $0.place < $1.place }
        return refills ? items + refill(deletedCount: deleted.count) : items
    }

    /// The end of a delta for eureka-js-client, which compares no hash. Told to modify or delete an
    /// instance that it has, it does so in its lists by VIP, but hits the first of the app's own
    /// list. So a marker is added at the end of that list, and deleted until the list is empty;
    /// then all are added. A client that follows the items in order, or keeps the last for an ID,
    /// ends with the same.
    private func refill(deletedCount: Int) -> Items {
        let markers: Items = (0...instances.count + deletedCount + 1).map {
            (Place.marker($0), Item.marker($0 == 0 ? .added : .deleted))
        }
        return markers + Self.items(instances, .added, at: Place.refilled)
    }

    private static func items(
        _ instances: [Instance], _ action: EurekaAction?,
        at place: (Rank, ListedKey) -> Place = Place.instance
    ) -> Items {
        instances.map {
            (place($0.status == .up ? .up : .waiting, ListedKey($0.key)), .present($0, action))
        }
    }

    // MARK: Writing

    static func frame(of name: String, in format: EurekaFormat) -> (start: [UInt8], end: [UInt8]) {
        format.frame("application", ["name": name], list: "instance")
    }

    /// As in Eureka, a registered instance is ADDED, however often it has registered.
    func bytes(of item: Item, in format: EurekaFormat) -> [UInt8] {
        switch item {
        case .present(let instance, let action):
            var shown = EurekaInstance(instance, for: format)
            if showsAllWeights { shown.addUsualWeight() }
            return shown.item(in: format, action: action ?? (shown.isModified ? .modified : .added))
        case .gone(let key, let removed):
            let id = String(decoding: key.id, as: UTF8.self)
            let shown =
                removed.map { EurekaInstance($0, for: format) }
                ?? EurekaInstance(deleted: id, of: name)
            return shown.item(in: format, action: .deleted)
        case .marker(let action):
            return EurekaInstance(markerOf: name).item(in: format, action: action)
        }
    }
}

extension InstanceKey {
    fileprivate var id: ArraySlice<UInt8> { originalHostname }
}

extension Instance {
    var id: ArraySlice<UInt8> { key.id }

    fileprivate var isFromEureka: Bool { shown.value(for: EurekaRecord.key) != nil }
}
