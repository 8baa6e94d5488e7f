import DiscoveryFilter
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore

/// The list of a large app is put together from pieces, and is the list that is made anew.
@Suite struct RowListTests {
    private let rig = CatalogRig()
    private let seed = Seed("LIST_SEED")

    /// Some 40 instances fill a block.
    private func register(_ number: Int, using random: inout SplitMix64) throws {
        var sample = Sample(
            appid: "big", zone: number % 5 == 0 ? "sh002" : "sh001", hostname: "h\(number)",
            addrs: ["http://10.0.\(number / 200).\(number % 200):\(80 + random.next() % 2)"],
            metadata: [("pad", String(repeating: "x", count: 3_000))])
        if random.next() % 30 == 0 {
            sample.metadata.append(("weight", "\(1 + random.next() % 99)"))
        }
        try rig.register(sample, status: random.next() % 8 == 0 ? .waiting : .up)
    }

    @Test func `after random changes each list has the content of a new one, also with gzip`()
        throws
    {
        var random = seed.generator
        let filter = try Filter("Service.Port == 80 or Node.Node != h7", for: Selectors.health)
        let filtered = rig.consul(.health, filter: filter) { $0.name = "big" }
        let readers = try rig.readers(ofApp: "big") + [filtered]
        for number in 0..<120 { try register(number, using: &random) }
        for round in 0..<24 {
            // The app shrinks below one block, and grows again.
            let removedPercent: UInt64 = (8..<14).contains(round) ? 95 : 20
            for _ in 0..<(round % 2 == 0 ? 40 : 2) {
                let all = rig.instances
                if random.next() % 100 < removedPercent, all.count > 5 {
                    try rig.cancel(all[Int(random.next() >> 8) % all.count].key)
                } else {
                    try register(Int(random.next() % 300), using: &random)
                }
            }
            for reader in readers where random.next() % 3 == 0 {
                let (plain, packed) = (try rig.read(reader), try rig.read(reader, gzip: true).body)
                let unpacked = packed === plain.body ? packed.bytes : try Gunzip(packed.bytes).bytes
                let expected = try rig.readFromNothing(reader)
                let isSame =
                    plain.body.bytes == expected.body.bytes && unpacked == expected.body.bytes
                    && plain.head.version?.digest == expected.head.version?.digest
                try #require(isSame, "\(seed), round \(round), \(reader.name)")
            }
        }
    }

    @Test func `a list from pieces has the bytes of the plain writer`() throws {
        var random = seed.generator
        for number in 0..<120 { try register(number, using: &random) }
        let formats: [ResponseFormat] = [.polls, .fetchs(.array), .balance(zone: bytes("sh002"))]
        let key = try appKey("big")
        for format in formats {
            var expected: [UInt8] = []
            let outcome = try rig.run {
                .query(Query(.apps($0.store(apps: [(key, 0)]), .anyStatus)))
            }
            ResponseWriter.append(outcome, as: format, to: &expected)
            let isSame = try rig.read(rig.native(format)).body.bytes == expected
            #expect(isSame, "\(seed), \(format)")
        }
    }

    @Test func `a filter reads each part of an object once`() {
        let object = EncodedObject(bytes: bytes(#"{"Service":{"Meta":{"k":"v"}}}"#)[...])
        let reads = (0..<2).map { _ in
            if case .unread(let service) = object.field("Service") { service } else { object }
        }
        #expect(reads[0] === reads[1] && reads[0] !== object)
    }

    @Test(arguments: [
        (#"Meta.k == `a,b:{"c"}<é`"#, true), ("Meta.ID == x", true),
        ("ID == x", false), (#""t:1" in Tags and Port == 80"#, true), ("Meta is empty", false),
        ("Proxy.Mode is empty and EnableTagOverride == false", true),
        ("Weights.Passing == 1", true),
    ])
    func `a filter finds in the bytes what it finds in the value`(text: String, passes: Bool) throws
    {
        var service = ConsulEntry.Service(id: "a\\\",", name: "n", tags: ["[", "t:1"], port: 80)
        service.meta = ["ID": "x", "k": "a,b:{\"c\"}<é"]
        let (filter, value) = (try Filter(text, for: Selectors.service), service.value)
        #expect(filter.matches(value) == passes)
        #expect(filter.matches(.unread(EncodedObject(bytes: value.bytes[...]))) == passes)
    }
}
