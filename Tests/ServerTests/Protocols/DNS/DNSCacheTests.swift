import DiscoveryProtocolKit
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore
@testable import DiscoveryDNS
@testable import DiscoveryHTTP

/// The records of an app that changes.
@Suite struct DNSCacheTests {
    /// One app in a registry.
    private struct Fleet {
        var registry = Registry(hashSeed: 1, buckets: NodeSettings().cluster.buckets)
        let key: AppKey
        private let app: AppIndex

        init(count: Int = 0) throws {
            key = try appKey("a.b")
            let packed = key.packed
            app = registry.ensureApp(packed.span)
            for number in 0..<count { try put(number) }
        }

        mutating func put(
            _ number: Int, address: String? = nil, weight: Int = 10, color: String = "red",
            status: InstanceStatus = .up
        ) throws {
            var draft = try Sample(
                zone: number % 5 == 4 ? "sh002" : "sh001", hostname: "h\(number)",
                addrs: [address ?? "http://10.0.\(number / 200).\(number % 200):80"],
                metadata: [("color", color), ("weight", "\(weight)")]
            ).instance().draft
            draft.spec = InstanceSpec(draft.spec.content, status)
            if let slot = registry.find(draft.key) {
                registry.replace(slot, with: Instance(draft), renewed: nil)
            } else {
                _ = registry.insert(Instance(draft), app: app, renewed: WallTime(0))
            }
        }

        mutating func remove(_ number: Int) throws {
            let sample = Sample(zone: number % 5 == 4 ? "sh002" : "sh001", hostname: "h\(number)")
            if let slot = registry.find(try sample.instance().key) { registry.remove(slot) }
        }

        var view: AppView {
            registry.makeView(
                app, zone: nil, statuses: InstanceStatus.up.mask, env: nil, at: Instant(0))
        }
    }

    private static let selections = [
        DNSSelection(), DNSSelection(zone: bytes("sh002")), DNSSelection(scheme: "grpc"),
        DNSSelection(isConsul: true), DNSSelection(tags: ["color=red"], isConsul: true),
        DNSSelection(zone: bytes("sh002"), isConsul: true),
    ]

    private let cache = DNSCache(ownZone: bytes("sh001"))
    private let memory = MemoryBudget(bytesMax: 1 << 30)

    /// The work of a turn that asks for the name.
    private func work(_ selection: DNSSelection, in view: AppView) throws -> Int {
        defer { cache.turnEnded(at: 0, memory: memory) }
        #expect(try #require(cache.targets(in: view, selection)).services.count > 0)
        return cache.turnBytes
    }

    @Test func `a change in an app of 2,000 has one instance parsed, and a query none`() throws {
        var fleet = try Fleet(count: 2_000)
        let selections = [Self.selections[0], Self.selections[4]]
        for selection in selections { _ = try work(selection, in: fleet.view) }
        try fleet.put(1_000, weight: 20)
        let view = fleet.view
        for selection in selections {
            // All instances are weighed anew, which counts as a 64th of parsing them.
            #expect(
                try work(selection, in: view) - view.byteCount / 64 < 2 * view.byteCount / 2_000)
            #expect(try work(selection, in: view) == 0)
        }
    }

    @Test func `the first name under consul counts as parsing the app again`() throws {
        let view = try Fleet(count: 200).view
        _ = try work(DNSSelection(), in: view)
        #expect(try work(Self.selections[3], in: view) > view.byteCount / 2)
        #expect(try work(Self.selections[4], in: view) < view.byteCount / 4)
    }

    /// SRV multiplies a weight by 65,535.
    @Test func `a weight of warning is no larger than any other can be`() throws {
        let text = #"{"id":"a","address":"","port":1,"warningWeight":65535,"addsWeight":true}"#
        let instance = try Sample(metadata: [("discovery.consul", text), ("weight", "1")])
            .instance()
        let record = try #require(ConsulRecord.of(instance))
        #expect(record.warningWeight(of: instance, shownAs: 2_000_000_001) == Balancing.weightMax)
    }

    @Test func `after any changes, the records are those of the present instances`() throws {
        let seed = Seed("DNS_SEED")
        var (random, fleet) = (seed.generator, try Fleet(count: 400))
        func draw(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }
        for round in 0..<24 {
            for _ in 0..<[1, 3, 400][round % 3] {
                let host = ["10.9.0.\(draw(9))", "[::\(draw(9))]", "Host\(draw(9)).example"][
                    draw(3)]
                try fleet.put(
                    draw(450), address: "\(["http", "grpc"][draw(2)])://\(host):\(80 + draw(2))",
                    weight: round % 12 < 9 ? 10 * (1 + draw(3)) : 1 + draw(100_000),
                    color: ["red", "blue"][draw(2)], status: draw(9) == 0 ? .waiting : .up)
                if draw(4) == 0 { try fleet.remove(draw(450)) }
            }
            let shares = [("sh001", 3), ("sh002", draw(3))].map {
                ZoneSchedule.Share(zone: bytes($0), weight: Int64($1))
            }
            let schedule = ZoneSchedule(rules: [.init(caller: bytes("sh001"), shares: shares)]) {
                _ in []
            }
            let key = fleet.key
            fleet.registry.traffic.files[key] = round % 2 == 0 ? nil : schedule
            if let app = fleet.registry.findApp(key.packed.span), fleet.registry.steer(app) {
                fleet.registry.change(app, version: nil)
            }
            let view = fleet.view
            for selection in Self.selections where draw(3) > 0 {
                let targets = try #require(cache.targets(in: view, selection))
                let (hosts, services) = expected(selection, in: view)
                let found = [targets.ipv4, targets.ipv6, targets.names].joined()
                #expect(found.map { "\($0.host.data) \($0.weight)" } == hosts, "\(seed)")
                let written = targets.services.map {
                    "\($0.host.data) \($0.item.port) \($0.item.weight) \($0.weight)"
                }
                #expect(written == services, "\(seed)")
                cache.turnEnded(at: 0, memory: memory)
            }
            #expect(memory.bytes < 20 * view.byteCount, "\(seed)")
        }
    }

    /// The records by way of `balanced`, with nothing kept and nothing numbered.
    private func expected(_ selection: DNSSelection, in view: AppView)
        -> (hosts: [String], services: [String])
    {
        func address(_ instance: Instance) -> DNSInstance.Address? {
            DNSInstance(instance).address(for: selection)
        }
        var rows = view.balanced(for: selection.zone ?? bytes("sh001"), isReduced: true) {
            selection.isConsul || address($0) != nil
        }.rows.map { (instance: $0.instance, weight: $0.weight) }
        if selection.isConsul, let zone = selection.zone {
            rows = view.zones.filter { $0.name == zone }.flatMap(\.rows)
                .map { ($0.instance, $0.instance.weight) }
        }
        let divisor = selection.isConsul ? ConsulWeights.divisor(of: rows.map(\.weight)) : 1
        let targets = rows.compactMap { row -> (host: DNSHost, port: UInt16, weight: Int64)? in
            guard let found = address(row.instance), let host = found.host else { return nil }
            return (host, found.port, row.weight / divisor)
        }
        let largest = targets.map(\.weight).max() ?? 1
        func gcd(_ one: Int64, _ other: Int64) -> Int64 {
            other == 0 ? one : gcd(other, one % other)
        }
        let common = targets.map(\.weight).reduce(largest, gcd)
        func shown(_ weight: Int64) -> Int64 {
            if selection.isConsul, largest <= 65_535 { return weight }
            let steps = largest / common
            return steps <= 65_535
                ? weight / common * (65_535 / steps) : max(1, weight * 65_535 / largest)
        }
        func merged(_ records: [(data: String, weight: Int64)]) -> [String] {
            var sums = Dictionary(records, uniquingKeysWith: +)
            return records.compactMap { data, _ in
                sums.removeValue(forKey: data).map { "\(data) \($0)" }
            }
        }
        let hosts = [DNSHost.Kind.ipv4, .ipv6, .name].flatMap { kind in
            merged(targets.filter { $0.host.kind == kind }.map { ("\($0.host.data)", $0.weight) })
        }
        let services = targets.map { ("\($0.host.data) \($0.port) \(shown($0.weight))", $0.weight) }
        return (hosts, merged(services))
    }

    @Test func `records that a query holds stay as they are while the app changes`() throws {
        var fleet = try Fleet(count: 2)
        let held = try #require(cache.targets(in: fleet.view, DNSSelection()))
        try fleet.put(0, address: "http://10.9.9.9:80")
        let new = try #require(cache.targets(in: fleet.view, DNSSelection()))
        #expect(held.ipv4.map(\.host.data) == [[10, 0, 0, 0], [10, 0, 0, 1]])
        #expect(new.ipv4.map(\.host.data) == [[10, 9, 9, 9], [10, 0, 0, 1]])
    }

    @Test func `invented names take bounded memory and work`() throws {
        let view = try Fleet(count: 2_000).view
        let refused = (0..<80).count {
            cache.targets(in: view, DNSSelection(tags: ["\($0)"], isConsul: true)) == nil
        }
        #expect(refused > 0 && cache.turnBytes < DNSCache.turnBytesMax + view.byteCount)
        let small = try Fleet(count: 20).view
        let sizes = [0..<100, 100..<200].map { numbers in
            for number in numbers {
                _ = cache.targets(in: small, DNSSelection(tags: ["\(number)"]))
            }
            cache.turnEnded(at: 0, memory: memory)
            return memory.bytes
        }
        #expect(sizes[0] > 0 && sizes[0] == sizes[1])
    }

    @Test func `an app is forgotten when nobody asks, or when memory is tight`() throws {
        let (view, age) = (try Fleet(count: 20).view, DNSCache.ageNanoseconds)
        for _ in 0..<2 { _ = try work(DNSSelection(), in: view) }
        cache.turnEnded(at: age, memory: memory)
        #expect(memory.bytes > view.byteCount)
        cache.turnEnded(at: 2 * age, memory: memory)
        #expect(memory.bytes == 0)
        let others = memory.bytesMax / 8 * 7
        memory.charge(others)
        #expect(try work(DNSSelection(), in: view) > view.byteCount)
        #expect(memory.bytes == others)
    }
}
