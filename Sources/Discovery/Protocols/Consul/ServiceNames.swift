internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit

/// `catalog/services`: the name of each service, with the tags of all its instances. The service
/// `consul` is left out, because a proxy such as Traefik could otherwise expose the nodes.
struct ServiceNames: MaterializedList {
    /// Ordered as a string, but two spellings of the same letters are two texts.
    struct Text: Hashable, Comparable {
        let value: String

        static func == (one: Text, other: Text) -> Bool {
            one.value.utf8.elementsEqual(other.value.utf8)
        }

        static func < (one: Text, other: Text) -> Bool {
            guard one.value == other.value else { return one.value < other.value }
            return one.value.utf8.lexicographicallyPrecedes(other.value.utf8)
        }
    }

    struct Key: Hashable, Comparable {
        enum Place: Hashable, Comparable {
            case start
            case tag(Text)
            case end
        }

        let name: Text
        let place: Place

        static func < (one: Key, other: Key) -> Bool {
            one.name == other.name ? one.place < other.place : one.name < other.name
        }
    }

    private let form: ConsulList
    var items = EncodedList<Key>()
    /// All in the zones that the query is about, listed or not.
    private(set) var instanceCount = 0
    /// False if the filter has taken too much work.
    private(set) var isReusable = true
    /// How often the listed instances have each item.
    private var counts: [Key: Int] = [:]
    /// The exclusive or of the `placeDigest` of the listed instances.
    private(set) var places: UInt64 = 0
    private var textBytes = 0
    private var work = FilterWork<ListedKey>()

    init(_ form: ConsulList) { self.form = form }

    var byteCount: Int { items.byteCount + counts.count * 100 + textBytes + work.byteCount }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        for change in diff.changes where form.isInZone(change.key) {
            instanceCount += (change.new == nil ? 0 : 1) - (change.old == nil ? 0 : 1)
            work.forget(ListedKey(change.key))
        }
        let sieve = Sieve(form.filter, instanceCount: instanceCount)
        sieve.add(steps: work.total)
        let form = form
        for app in diff.apps where !sieve.isOverworked {
            let name = Text(
                value: String(decoding: app.key.packed[app.key.appid.range], as: UTF8.self))
            var differences: [Key.Place: Int] = [:]
            var moved: UInt64 = 0
            func count(_ instance: Instance?, _ tags: [String]?, by difference: Int) {
                guard let instance, let tags else { return }
                moved ^= instance.placeDigest
                differences[.start, default: 0] += difference
                differences[.end, default: 0] += difference
                for tag in tags { differences[.tag(Text(value: tag)), default: 0] += difference }
            }
            for change in app.changes where form.isInZone(change.key) {
                // The filter has judged the old instance within its limit before.
                count(change.old, form.tags(of: change.old) { $0.matches($1) }, by: -1)
                let new = work.measure(ListedKey(change.key), sieve) {
                    form.tags(of: change.new) { sieve.admits($1) }
                }
                count(change.new, new, by: 1)
            }
            places ^= moved
            for (place, difference) in differences.sorted(by: { $0.key < $1.key }) {
                try add(difference, to: Key(name: name, place: place), in: memory)
            }
        }
        isReusable = !sieve.isOverworked
    }

    private mutating func add(_ difference: Int, to key: Key, in memory: ListMemory)
        throws(MemoryShortage)
    {
        let old = counts[key] ?? 0
        counts[key] = old + difference > 0 ? old + difference : nil
        if (old > 0) == (old + difference > 0) { return }
        let (bytes, role): ([UInt8], EncodedList<Key>.Role) =
            switch key.place {
            case .start: (ConsulValue.text(key.name.value).bytes + ":[".utf8, .opening)
            case .tag(let tag): (ConsulValue.text(tag.value).bytes, .item)
            case .end: (Array("]".utf8), .closing)
            }
        textBytes += old > 0 ? -bytes.count : bytes.count
        try items.set(key, to: old > 0 ? [] : bytes, as: role, in: memory)
    }
}

extension ConsulList {
    /// Nil if the query leaves the instance out.
    fileprivate func tags(of instance: Instance?, matches: (Filter, ConsulValue) -> Bool)
        -> [String]?
    {
        guard let instance, !instance.key.isOfNode, lists(instance) else { return nil }
        let row = CatalogRow(instance)
        let needsEntry = !nodeMeta.isEmpty || !InstanceAddresses.exist(in: instance.content)
        guard !needsEntry || row.entry.map(admits(service:)) == true,
            filter.map({ matches($0, .unread(row)) }) ?? true
        else { return nil }
        return row.tags
    }
}

/// An instance in the form of `catalog/service`. Most filters need only a small part of that.
private final class CatalogRow: UnreadObject {
    private let instance: Instance
    private(set) lazy var tags = InstanceFacts.tags(of: instance)
    private(set) lazy var entry = ConsulEntry(instance)
    private(set) lazy var members = entry?.catalogValue.members ?? [:]
    private var fields: [String: ConsulValue] = [:]

    init(_ instance: Instance) { self.instance = instance }

    func field(_ name: String) -> ConsulValue {
        let value = fields[name] ?? makeField(name)
        fields[name] = value
        return value
    }

    private func makeField(_ name: String) -> ConsulValue {
        let key = instance.key
        return switch name {
        case "ServiceName": .text(String(decoding: key.packed[key.appid.range], as: UTF8.self))
        case "ServiceTags": .texts(tags)
        case "ServiceMeta": .texts(entry?.service.meta ?? [:])
        case "NodeMeta": .texts(entry?.node.meta ?? [:])
        default: members[name] ?? .null
        }
    }
}
