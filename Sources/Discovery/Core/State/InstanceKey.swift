/// Names one registered instance: (env, appid, zone, hostname). Or names a record beside that
/// instance: its drain or its health. Or names the subject of a traffic rule.
///
/// Packed as four fields in that order, each behind one length byte. So a key is one allocation,
/// and is compared and hashed in one pass. The key of its application is a prefix of it. And no
/// separator can be forged: env `a`, appid `b-c` differs from env `a-b`, appid `c`.
///
/// The key of a record beside an instance has one byte behind the four fields: 0 for the drain, 1
/// for the health, 2 for a traffic rule. So it has its own place wherever records are kept by key.
package struct InstanceKey: Hashable, Sendable {
    package let packed: [UInt8]

    /// `packed` must hold exactly four fields, and perhaps that byte.
    package init(packed: [UInt8]) {
        self.packed = packed
        let end = PackedKey.end(of: 4, in: packed.span)
        precondition(
            end == packed.count || (end == packed.count - 1 && packed[end] <= 2),
            "an instance key has four fields")
    }

    private var isBeside: Bool { PackedKey.end(of: 4, in: packed.span) < packed.count }
    package var isDrain: Bool { isBeside && packed.last == 0 }
    package var isHealth: Bool { isBeside && packed.last == 1 }
    package var isTrafficRule: Bool { isBeside && packed.last == 2 }
    /// Whether the key is that of an `OperatorRule`: a drain or a traffic rule.
    package var isRule: Bool { isBeside && packed.last != 1 }
    package var trafficRule: InstanceKey { InstanceKey(packed: instance.packed + [2]) }
    /// The key of the drain of this instance.
    package var drain: InstanceKey { InstanceKey(packed: instance.packed + [0]) }
    package var health: InstanceKey { InstanceKey(packed: instance.packed + [1]) }
    /// The key of the instance that this record is about.
    package var instance: InstanceKey {
        isBeside ? InstanceKey(packed: Array(packed.dropLast())) : self
    }

    /// Fails if a field is longer than `KeyField.bytesMax`.
    package init?(env: [UInt8], appid: [UInt8], zone: [UInt8], hostname: [UInt8]) {
        var packed: [UInt8] = []
        for field in [env, appid, zone, hostname] {
            guard PackedKey.append(field.span, to: &packed) else { return nil }
        }
        self.init(packed: packed)
    }

    /// The same for fields that lie in `bytes`, with one allocation.
    package init?(
        env: ByteRange, appid: ByteRange, zone: ByteRange, hostname: ByteRange, in bytes: [UInt8]
    ) {
        let fields: [4 of ByteRange] = [env, appid, zone, hostname]
        var size = fields.count
        for index in fields.indices {
            if fields[index].count > KeyField.bytesMax { return nil }
            size += Int(fields[index].count)
        }
        var packed: [UInt8] = []
        packed.append(addingCapacity: size) { packed in
            for index in fields.indices {
                packed.append(UInt8(fields[index].count))
                for position in fields[index].range { packed.append(bytes[position]) }
            }
        }
        self.init(packed: packed)
    }

    package func hash(into hasher: inout Hasher) { PackedKey.hash(packed.span, into: &hasher) }

    package var env: ByteRange { PackedKey.field(0, of: packed.span) }
    package var appid: ByteRange { PackedKey.field(1, of: packed.span) }
    package var zone: ByteRange { PackedKey.field(2, of: packed.span) }
    package var hostname: ByteRange { PackedKey.field(3, of: packed.span) }

    /// Whether the host name of this key sorts before that of the other.
    func isHostPreceding(_ other: InstanceKey) -> Bool {
        let (left, right) = (hostname.range, other.hostname.range)
        let (leftBytes, rightBytes) = (packed.span, other.packed.span)
        return leftBytes.extracting(left).precedes(rightBytes.extracting(right))
    }

    /// Whether this instance comes before the other in `fetch/all`, which is sorted by appid, env,
    /// zone and hostname.
    package func precedes(before other: InstanceKey) -> Bool {
        let (left, right) = (packed.span, other.packed.span)
        for field in InstanceKey.listingOrder {
            let one = left.extracting(PackedKey.field(field, of: left).range)
            let two = right.extracting(PackedKey.field(field, of: right).range)
            if !one.holdsSame(as: two) { return one.precedes(two) }
        }
        return false
    }

    private static let listingOrder = [1, 0, 2, 3]

    package var app: AppKey { AppKey(packed: packed.copy(application)) }

    /// The key of its application, as a prefix of `packed`.
    package var application: ByteRange {
        ByteRange(start: 0, count: PackedKey.end(of: 2, in: packed.span))
    }
}

/// Names one application: (env, appid), packed as the first two fields of an `InstanceKey`.
package struct AppKey: Hashable, Sendable {
    package let packed: [UInt8]

    package init(packed: [UInt8]) {
        self.packed = packed
        precondition(
            PackedKey.end(of: 2, in: packed.span) == packed.count,
            "an application key has two fields")
    }

    /// Fails if a field is longer than `KeyField.bytesMax`.
    package init?(env: [UInt8], appid: [UInt8]) {
        var packed: [UInt8] = []
        guard PackedKey.append(env.span, to: &packed), PackedKey.append(appid.span, to: &packed)
        else { return nil }
        self.init(packed: packed)
    }

    package func hash(into hasher: inout Hasher) { PackedKey.hash(packed.span, into: &hasher) }

    package var env: ByteRange { PackedKey.field(0, of: packed.span) }
    package var appid: ByteRange { PackedKey.field(1, of: packed.span) }
}

/// The layout shared by both keys: fields of at most 255 bytes, each behind its length.
package enum PackedKey {
    /// Appends one field. If it is too long, appends nothing and returns false.
    package static func append(_ field: Span<UInt8>, to packed: inout [UInt8]) -> Bool {
        if field.count > KeyField.bytesMax { return false }
        packed.append(UInt8(field.count))
        for index in 0..<field.count { packed.append(field[index]) }
        return true
    }

    /// Feeds the hasher eight bytes at a time. An array feeds it each byte alone.
    static func hash(_ packed: Span<UInt8>, into hasher: inout Hasher) {
        var word = UInt64(packed.count)
        for index in packed.indices {
            if index.isMultiple(of: 8) {
                hasher.combine(word)
                word = 0
            }
            word = word << 8 | UInt64(packed[index])
        }
        hasher.combine(word)
    }

    /// Where the first `count` fields end.
    package static func end(of count: Int, in packed: Span<UInt8>) -> Int {
        var position = 0
        for _ in 0..<count { position += 1 + Int(packed[position]) }
        return position
    }

    package static func field(_ index: Int, of packed: Span<UInt8>) -> ByteRange {
        let start = end(of: index, in: packed)
        return ByteRange(start: start + 1, count: Int(packed[start]))
    }
}

extension AppKey {
    /// The env of a load test begins like this.
    package static let loadTestPrefix = "bench-"

    package var isOfLoadTest: Bool { packed[env.range].starts(with: Self.loadTestPrefix.utf8) }

    /// The app in which the nodes register themselves.
    static let nodesAppID = Array("infra.discovery".utf8)

    package var isOfNodes: Bool { Self.namesNodes(packed.span) }

    /// Whether a packed key of an app or an instance names `nodesAppID`, in whatever env.
    static func namesNodes(_ key: Span<UInt8>) -> Bool {
        nodesAppID.holdsSame(as: key.extracting(PackedKey.field(1, of: key).range))
    }
}

extension InstanceKey {
    /// Nil if a name is too long.
    init?(_ app: AppKey, zone: [UInt8], hostname: [UInt8]) {
        var packed = app.packed
        guard PackedKey.append(zone.span, to: &packed), PackedKey.append(hostname.span, to: &packed)
        else { return nil }
        self.init(packed: packed)
    }

    /// The same at all nodes.
    var digest: UInt64 { ByteHash.common.wide(packed.span) }

    /// Whether the instance is a node. Nodes are not stored: each registers itself at its start.
    package var isOfNode: Bool { AppKey.namesNodes(packed.span) }
}
