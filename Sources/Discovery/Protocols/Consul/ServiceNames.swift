internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit

/// `catalog/services`: the name of each service, with the tags of all its instances. The service
/// `consul` is left out, because a proxy such as Traefik could otherwise expose the nodes.
struct ServiceNames: ConsulCatalogList {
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

    static let brackets = (start: "{", end: "}")

    private let form: ConsulList
    var items = EncodedList<Key>()
    private(set) var instanceCount = 0
    private(set) var isReusable = true
    /// How often the listed instances have each item.
    private var counts: [Key: Int] = [:]
    /// The exclusive or of the `placeDigest` of the listed instances.
    private var places: UInt64 = 0
    private var textBytes = 0
    private var work = FilterWork<ListedKey>()

    init(_ form: ConsulList) { self.form = form }

    var isBlank: Bool { counts.isEmpty }
    var byteCount: Int { items.byteCount + counts.count * 100 + textBytes + work.byteCount }

    /// Spring Boot Admin and APISIX read the instances of a service only when this index moves.
    func unshownDigest(in view: CatalogView) -> UInt64 { places ^ view.schedulesDigest }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        for change in diff.changes where form.isInZone(change.key) {
            instanceCount += (change.new == nil ? 0 : 1) - (change.old == nil ? 0 : 1)
            work.forget(ListedKey(change.key))
        }
        let sieve = Sieve(form.filter, instanceCount: instanceCount)
        sieve.add(steps: work.total)
        let (form, parts) = (form, memory.parts)
        for app in diff.apps where !sieve.isOverworked {
            let name = Text(
                value: String(decoding: app.key.packed[app.key.appid.range], as: UTF8.self))
            var differences: [Key.Place: Int] = [:]
            var moved: UInt64 = 0
            func count(_ listed: ConsulInstance?, by difference: Int) {
                guard let listed, let tags = listed.entry?.service.tags else { return }
                moved ^= listed.placeDigest
                differences[.start, default: 0] += difference
                differences[.end, default: 0] += difference
                for tag in tags { differences[.tag(Text(value: tag)), default: 0] += difference }
            }
            for change in app.changes where form.isInZone(change.key) {
                // The filter has judged the old instance within its limit before.
                count(form.named(change.old, in: parts) { $0.matches($1) }, by: -1)
                let new = work.measure(ListedKey(change.key), sieve) {
                    form.named(change.new, in: parts) { sieve.admits($1) }
                }
                count(new, by: 1)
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
    fileprivate func named(
        _ instance: Instance?, in parts: PartCache, matches: (Filter, ConsulValue) -> Bool
    ) -> ConsulInstance? {
        guard let instance, !instance.key.isOfNode, let decoded = listed(instance, in: parts),
            admits(service: decoded)
        else { return nil }
        guard let filter else { return decoded }
        let item = ServiceItem(kind: .catalog, weight: instance.sentWeight)
        let values = item.values(of: instance, decoded, in: parts).all
        return values.allSatisfy { matches(filter, $0) } ? decoded : nil
    }
}
