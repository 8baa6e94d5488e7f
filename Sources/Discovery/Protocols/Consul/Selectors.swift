internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// What the `filter` of each kind of list can select. The fields of a service mesh are among them,
/// because filters leave its proxies out by them.
enum Selectors {
    static let node = sample.node.value(in: "").type
    static let check = ListedCheck.agent.value(on: "", of: nil).type
    static let service = meshed(sample.service.value, "").type
    static let catalog = meshed(sample.catalogValue, "Service").type
    static let health = FilterType.record([
        "Node": node, "Service": service, "Checks": .list(check),
    ])

    private static var sample: ConsulEntry {
        var service = ConsulEntry.Service(id: "", name: "")
        service.taggedAddresses[""] = .init(address: "", port: 0)
        return ConsulEntry(node: ConsulNode(name: "", address: ""), zone: "", service: service)
    }

    private static func meshed(_ value: ConsulValue, _ prefix: String) -> ConsulValue {
        let proxy: [String: ConsulValue] = [
            "DestinationServiceName": .text(""), "DestinationServiceID": .text(""),
            "LocalServiceAddress": .text(""), "LocalServicePort": .integer(0), "Mode": .text(""),
        ]
        return value.adding([
            prefix + "Proxy": .record(proxy),
            prefix + "Connect": .record(["Native": .boolean(false)]),
        ])
    }
}

extension Parameters {
    func filter(for type: FilterType) throws(Rejection) -> Filter? {
        guard let text = text("filter") else { return nil }
        do throws(FilterError) {
            return try Filter(text, for: type)
        } catch {
            throw Rejection("Invalid filter \(error.message)")
        }
    }
}

/// Applies the filter of one response, with a limit on its work.
final class Sieve {
    private let filter: Filter?
    fileprivate private(set) var steps = 0
    /// Some milliseconds, and microseconds more for each instance.
    private let stepsMax: Int

    init(_ filter: Filter?, instanceCount: Int) {
        (self.filter, stepsMax) = (filter, 500_000 + 2_000 * instanceCount)
    }

    var isOverworked: Bool { steps > stepsMax }

    /// Counts work that was done for an earlier response.
    func add(steps: Int) { self.steps += steps }

    func admits(_ value: @autoclosure () -> ConsulValue) -> Bool {
        guard let filter else { return true }
        return !isOverworked && filter.matches(value(), steps: &steps, stepsMax: stepsMax)
    }

    /// Appends the objects that pass. An item may have several, with commas between them.
    func append<Key>(_ list: inout EncodedList<Key>, to body: inout ResponseBody)
        throws(MemoryShortage) -> (digest: UInt64, shown: EncodedList<Key>)
    {
        if filter == nil { return (try list.append(to: &body), list) }
        var shown = try list.selecting(for: &body) { item in
            let all = EncodedObject.split(item)
            let admitted = all.filter { admits(.unread(EncodedObject(bytes: $0))) }
            return admitted.count == all.count ? item : .init(admitted.joined(separator: ",".utf8))
        }
        return (try shown.append(to: &body), shown)
    }

    /// Replaces the body if the limit was passed: a part of a list would look like the whole.
    func refusal(replacing body: inout ResponseBody) -> ResponseHead? {
        isOverworked ? Self.refuse(replacing: &body) : nil
    }

    static func refuse(replacing body: inout ResponseBody) -> ResponseHead {
        body.reset(.unlimited)
        let message = "the filter takes too much work on these instances: make it simpler"
        return StatusEncoder().encode(.refused(.invalid, message), into: &body)
    }
}

/// What a filter has spent on each item of a list. So the limit holds for the whole list, whether
/// that was made at once or change by change.
struct FilterWork<Key: Hashable & Sendable> {
    private var steps: [Key: Int] = [:]
    private(set) var total = 0

    var byteCount: Int { steps.count * 80 }

    mutating func forget(_ key: Key) { total -= steps.removeValue(forKey: key) ?? 0 }

    /// The key must be new, or forgotten.
    mutating func measure<Value>(_ key: Key, _ sieve: Sieve, _ work: () -> Value) -> Value {
        let (before, value) = (sieve.steps, work())
        if sieve.steps > before { steps[key] = sieve.steps - before }
        total += sieve.steps - before
        return value
    }
}
