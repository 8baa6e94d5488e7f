import TestSupport

@testable import DiscoveryBilibiliNodes
@testable import DiscoveryCore
@testable import DiscoveryWire

/// Random values of everything that nodes tell each other, as large and as odd as they may be.
struct RandomValues {
    var random: SplitMix64

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    private static let names = [
        "a", "a-b", "dev", "infra.discovery", "\"", "<&>", "你好", "😀", "é", " ", "%41", "+", "&=",
        String(repeating: "n", count: 255),
    ]
    private static let texts =
        names + [
            "", "\n", "\u{0}", "\\", "\u{2028}", "null", "http://1.1.1.1:80?a=b&c=d",
            String(repeating: "😀", count: 256),
        ]

    mutating func chance(_ percent: Int) -> Bool {
        Int.random(in: 0..<100, using: &random) < percent
    }

    mutating func number<Number: FixedWidthInteger>(_ type: Number.Type) -> Number {
        switch Int.random(in: 0..<4, using: &random) {
        case 0: .max
        case 1: 0
        case 2: .min
        default: Number.random(in: .min ... .max, using: &random)
        }
    }

    mutating func duration(upTo limit: TimeSpan = .max) -> TimeSpan {
        TimeSpan(nanoseconds: .random(in: 0...limit.nanoseconds, using: &random))
    }

    mutating func version() -> RecordVersion { RecordVersion(number(Int64.self)) }

    mutating func time() -> WallTime { WallTime(number(Int64.self)) }

    mutating func list<Value>(
        _ countMax: Int, _ value: (inout RandomValues) -> Value
    ) -> [Value] {
        (0..<Int.random(in: 0...countMax, using: &random)).map { _ in value(&self) }
    }

    mutating func name() -> [UInt8] { bytes(Self.names.randomElement(using: &random) ?? "") }
    mutating func text() -> [UInt8] { bytes(Self.texts.randomElement(using: &random) ?? "") }

    mutating func packedKey(_ fields: Int) -> [UInt8] {
        var packed: [UInt8] = []
        for _ in 0..<fields {
            let name = name()
            packed += [UInt8(name.count)] + name
        }
        return packed
    }

    mutating func key() -> InstanceKey {
        let key = InstanceKey(packed: packedKey(4))
        return chance(10) ? key.drain : key
    }

    /// Sorted, each key once.
    mutating func entries() -> [InstanceContent.Entry] {
        let keys = list(4) { $0.text() }.sorted { $0.precedes($1) }
        var entries: [InstanceContent.Entry] = []
        for key in keys where key != entries.last?.key {
            entries.append(InstanceContent.Entry(key: key, value: text()))
        }
        return entries
    }

    /// Region without control characters, addresses without commas: as registers bring them.
    mutating func content() -> InstanceContent {
        let addrs = [name()] + list(3) { $0.name() }
        let content = InstanceContent(
            region: chance(20) ? [] : name(), version: text(), addrs: addrs, metadata: entries())
        guard let content else { preconditionFailure("the parts are within the limits") }
        return content
    }

    mutating func state() -> Record.State {
        Record.State(
            content: content(), status: chance(50) ? .up : .waiting,
            registered: time(), upSince: time())
    }

    private mutating func drain() -> OperatorRule {
        OperatorRule.drain(
            length: chance(30)
                ? 0 : duration(upTo: OperatorRule.drainLengthMax),
            lifetime: duration(upTo: OperatorRule.drainLengthMax),
            reason: chance(20) ? [] : name(), author: chance(20) ? [] : name())
    }

    mutating func record() -> Record {
        let key = key()
        let kind: Record.Kind =
            switch Int.random(in: 0..<4, using: &random) {
            case _ where key.isDrain: .rule(drain())
            case 0: .cancelled
            case 1: .evicted
            default: .instance(state())
            }
        return Record(
            key: key, version: version(), kind: kind, origin: chance(20) ? [] : name(),
            age: duration())
    }

    private mutating func milliseconds() -> TimeSpan {
        Int64(number(UInt32.self)) * TimeSpan.millisecond
    }

    mutating func changes() -> Changes {
        var changes = Changes(isSameZone: chance(50))
        for _ in 0..<Int.random(in: 0...5, using: &random) {
            let packed = packedKey(4)
            let range = ByteRange(start: changes.bytes.count, count: packed.count)
            changes.bytes += packed
            changes.renewals.append(
                Changes.Renewal(key: range, version: version(), age: milliseconds()))
        }
        changes.records = list(4) { $0.record() }
        return changes
    }

    mutating func exchange() -> Exchange {
        switch Int.random(in: 0..<4, using: &random) {
        case 0: .changes(changes())
        case 1: .compare(digest: number(UInt64.self))
        case 2:
            .events(
                EventQuery(
                    app: AppKey(packed: packedKey(2)), hostname: chance(50) ? [] : name(),
                    since: time()))
        default:
            .entries(
                Entries(
                    buckets: Array(Set(list(5) { $0.number(UInt16.self) })),
                    instances: list(4) {
                        Entries.Entry(
                            key: $0.key(), version: $0.version(),
                            digest: $0.number(UInt64.self))
                    }))
        }
    }

    private mutating func changesReply() -> ChangesReply {
        var reply = ChangesReply()
        reply.wanted = list(4) { $0.number(UInt32.self) }
        reply.heard = list(4) {
            ChangesReply.Heard(renewal: $0.number(UInt32.self), age: $0.milliseconds())
        }
        reply.newer = list(3) { $0.record() }
        reply.refused = list(3) { $0.key() }
        return reply
    }

    private mutating func differences() -> Differences {
        var differences = Differences()
        differences.bucketCount = Int(number(UInt32.self))
        differences.wanted = list(3) { $0.key() }
        differences.records = list(3) { $0.record() }
        return differences
    }

    private mutating func event() -> Event {
        Event(
            kind: Event.Kind.allCases.randomElement(using: &random)
                ?? .changed,
            key: key().instance,
            version: version(), time: time(), origin: chance(50) ? [] : name(),
            author: ClientIdentity(
                address: chance(50) ? "" : String(decoding: name(), as: UTF8.self)),
            age: duration(), text: chance(50) ? [] : name())
    }

    mutating func reply() -> ExchangeReply {
        switch Int.random(in: 0..<6, using: &random) {
        case 0: .changes(changesReply())
        case 4: .events(list(4) { $0.event() })
        case 1: .same(isComplete: chance(50))
        case 2: .digests(list(4) { $0.number(UInt64.self) }, isComplete: chance(50))
        case 3: .entries(differences())
        default: .later
        }
    }

    /// What a bilibili node is sent.
    mutating func write() -> BilibiliWrite {
        let action: BilibiliWrite.Action =
            switch Int.random(in: 0..<3, using: &random) {
            case 0: .register(state())
            case 1: .renew
            default: .cancel
            }
        return BilibiliWrite(
            key: key().instance, region: name(), version: RecordVersion(duration().nanoseconds),
            action: action,
            isSameZone: chance(50))
    }
}
