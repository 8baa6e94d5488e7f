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
        case present(Instance, EurekaAction?, isZoned: Bool)
        /// With the instance as it was, if that is remembered.
        case gone(ID, Instance?)
        case marker(EurekaAction)

        static func == (one: Item, other: Item) -> Bool {
            switch (one, other) {
            case (.present(let a, let x, let p), .present(let b, let y, let q)):
                a === b && x == y && p == q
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
    /// The hostnames that several zones have.
    private var shared: Set<ArraySlice<UInt8>> = []

    /// Lists one instance for each ID, the first that is up. IDs still repeat across spellings and
    /// among Eureka's clients, and a client that kept only one would never agree with the hash.
    init(_ name: String, _ all: [Instance]) {
        (self.name, instances) = (
            name, all.filter { $0.status == .up } + all.filter { $0.status != .up }
        )
        showsAllWeights = all.contains { !$0.isFromEureka }
        var first = [ArraySlice<UInt8>: InstanceKey](minimumCapacity: all.count)
        for key in all.lazy.map(\.key) {
            if let other = first.updateValue(key, forKey: key.id), other.zonedID != key.zonedID {
                shared.insert(key.id)
            }
        }
        if first.count == all.count { return }
        var seen: Set<ArraySlice<UInt8>> = []
        instances = instances.filter { seen.insert(id(of: $0)).inserted }
    }

    /// Whether the ID is `HOSTNAME@ZONE`. An ID that a client of Eureka has given stays as it is.
    func isZoned(_ instance: Instance) -> Bool {
        !shared.isEmpty && shared.contains(instance.id) && !instance.isFromEureka
    }

    private func id(of instance: Instance) -> ArraySlice<UInt8> {
        isZoned(instance) ? instance.key.zonedID : instance.id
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

    var items: Items { items(instances, .added) }

    /// `changes`: those of this app, the latest first. Where the node has not remembered every
    /// change, all instances count as changed. A client that then keeps a deleted one finds that
    /// the hash differs.
    func delta(_ changes: [RecentChanges.Change], isComplete: Bool, refills: Bool) -> Items {
        let latest = Dictionary(changes.map { ($0.key.id, $0) }) { first, _ in first }
        // `showsAllWeights` may have changed, and with it the instances that have sent no weight.
        let mayReweigh =
            changes.contains { $0.removed?.isFromEureka == false }
            || (showsAllWeights && instances.contains { latest[$0.id] != nil && !$0.isFromEureka })
        let changed = instances.filter {
            latest[$0.id] != nil || !isComplete
                || (mayReweigh && $0.isFromEureka && $0.shown.value(for: "weight") == nil)
        }
        let deleted = deletions(after: changes, beside: changed.filter { latest[$0.id] != nil })
        let items = items(changed, refills ? .deleted : nil) + deleted
        return refills ? items + refill(deletedCount: deleted.count) : items
    }

    /// The IDs that a client may hold for the changed hostnames, and that no instance has any more.
    /// A hostname that has been in several zones may have been listed with each zone, or without.
    private func deletions(after changes: [RecentChanges.Change], beside present: [Instance])
        -> Items
    {
        let all =
            present.map { (key: $0.key, instance: Optional($0)) }
            + changes.map { (key: $0.key, instance: $0.removed) }
        var (seen, deleted) = (Set(present.map(id)), Items())
        for (hostname, named) in Dictionary(grouping: all, by: \.key.id) {
            var held = named.prefix(1).map { (id: hostname, instance: $0.instance) }
            if Set(named.map(\.key.zonedID)).count > 1 {
                held += named.filter { $0.instance?.isFromEureka != true }.map {
                    ($0.key.zonedID, $0.instance)
                }
            }
            for (id, instance) in held where seen.insert(id).inserted {
                deleted.append(
                    (.deleted(ID(bytes: Array(id))), .gone(ID(bytes: Array(id)), instance)))
            }
        }
        return deleted.sorted { $0.place < $1.place }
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
        return markers + items(instances, .added, at: Place.refilled)
    }

    private func items(
        _ instances: [Instance], _ action: EurekaAction?,
        at place: (Rank, ListedKey) -> Place = Place.instance
    ) -> Items {
        instances.map {
            (
                place($0.status == .up ? .up : .waiting, ListedKey($0.key)),
                .present($0, action, isZoned: isZoned($0))
            )
        }
    }

    // MARK: Writing

    static func frame(of name: String, in format: EurekaFormat) -> (start: [UInt8], end: [UInt8]) {
        format.frame("application", ["name": name], list: "instance")
    }

    /// As in Eureka, a registered instance is ADDED, however often it has registered.
    func bytes(of item: Item, in format: EurekaFormat) -> [UInt8] {
        switch item {
        case .present(let instance, let action, let isZoned):
            var shown = EurekaInstance(
                instance, as: isZoned ? instance.key.zonedID : instance.id, for: format)
            if showsAllWeights { shown.addUsualWeight() }
            return shown.item(in: format, action: action ?? (shown.isModified ? .modified : .added))
        case .gone(let id, let removed):
            let shown =
                removed.map { EurekaInstance($0, as: id.bytes[...], for: format) }
                ?? EurekaInstance(deleted: String(decoding: id.bytes, as: UTF8.self), of: name)
            return shown.item(in: format, action: .deleted)
        case .marker(let action):
            return EurekaInstance(markerOf: name).item(in: format, action: action)
        }
    }
}

extension InstanceKey {
    fileprivate var id: ArraySlice<UInt8> { originalHostname }

    var zonedID: ArraySlice<UInt8> { id + [UInt8(ascii: "@")] + packed[zone.range] }
}

extension Instance {
    var id: ArraySlice<UInt8> { key.id }

    var isFromEureka: Bool { shown.value(for: EurekaRecord.key) != nil }
}
