internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// Tells which reads are news to the node's `ConsumerTable`. One for each gateway.
///
/// A client repeats its read all the time, so only its first one in each minute is reported. The
/// others cost a hash and a comparison. A collision in the table costs one more report.
struct RecentReads {
    /// A read that has not been reported in this minute.
    struct Miss {
        fileprivate let place: Int
        fileprivate let tag: UInt32
    }

    private static let placeCount = 1 << 16
    /// A longer name would take memory that the table's quotas do not count.
    private static let zoneBytesMax = 64
    private static let minute: UInt64 = 60_000_000_000

    /// Empty until the first report.
    private var tags: [UInt32] = []

    /// `client`: a hash of all that tells clients apart, besides the name that the query has.
    /// `now`: monotonic nanoseconds.
    @inline(__always)
    func miss(
        _ query: borrowing Query, of client: UInt64, in batch: borrowing Batch, at now: UInt64
    )
        -> Miss?
    {
        let bytes = batch.bytes.span
        var hash = client
        switch query.scope {
        case .apps(let indices, _):
            for index in indices {
                hash = Self.mix(hash, bytes.extracting(batch.askedApps[index].app.range))
            }
        case .catalog(let env, _), .changes(let env): hash = Self.mix(hash, env.span)
        case .allCatalogs, .everything: hash = Self.mix(hash, 0)
        }
        if let name = query.wait?.consumer, !name.isEmpty {
            hash = Self.mix(hash, bytes.extracting(name.range))
        }
        let place = Int(truncatingIfNeeded: hash) & (Self.placeCount - 1)
        let tag = UInt32(truncatingIfNeeded: hash >> 32 &+ now / Self.minute)
        return !tags.isEmpty && tags[place] == tag ? nil : Miss(place: place, tag: tag)
    }

    /// Weaker than `ByteHash.join`, but inlined.
    @inline(__always)
    private static func mix(_ hash: UInt64, _ value: UInt64) -> UInt64 {
        let product = (hash ^ value ^ 0x2D35_8DCC_AA6C_78A5).multipliedFullWidth(
            by: 0x9E37_79B9_7F4A_7C15)
        return product.high ^ product.low
    }

    @inline(__always)
    private static func mix(_ hash: UInt64, _ bytes: Span<UInt8>) -> UInt64 {
        mix(hash, ByteHash.common.wide(bytes))
    }

    /// Adds the report to the batch.
    mutating func report(
        _ miss: Miss, _ query: Query, by client: ClientIdentity, source: UInt64,
        isUnverified: Bool = false, needsShape: Bool = false, in batch: inout Batch
    ) {
        if tags.isEmpty { tags = Array(repeating: 0, count: Self.placeCount) }
        tags[miss.place] = miss.tag
        let name = query.wait.map { batch.bytes[$0.consumer.range] } ?? []
        let host = String(decoding: name, as: UTF8.self)
        let consumers = Self.apps(of: query, in: batch).map {
            Consumer(of: $0, client: client, host: host)
        }
        if consumers.isEmpty { return }
        var report = ReadReport(consumers, source: source, isUnverified: isUnverified)
        (report.weightUse, report.needsShape) = (query.weightUse, needsShape)
        if case .apps(_, let filter) = query.scope {
            report.zone = String(
                decoding: batch.bytes[filter.zone.range].prefix(Self.zoneBytesMax), as: UTF8.self)
        }
        batch.inputs.append(.read(report))
    }

    /// Every client of an SDK reads the nodes, and an importer its own instances. Neither is a
    /// consumer for that.
    private static func apps(of query: Query, in batch: borrowing Batch) -> [AppKey] {
        switch query.scope {
        case .apps(let indices, _):
            var apps: [AppKey] = []
            for index in indices where !batch.askedApps[index].isDenied {
                let packed = Array(batch.bytes[batch.askedApps[index].app.range])
                if !Node.isNodesApp(packed.span) { apps.append(AppKey(packed: packed)) }
            }
            return apps
        case .catalog(let env, _), .changes(let env):
            return query.isOfOwnApps ? [] : [AppKey(env: env, appid: [])].compactMap(\.self)
        case .allCatalogs, .everything: return [AppKey(env: [], appid: [])].compactMap(\.self)
        }
    }
}

extension RecentReads {
    /// The miss of an HTTP request; nil for a node, and for a command that only looks. `way`: tells
    /// the clients of one address apart.
    @inline(__always)
    func miss(
        _ query: borrowing Query, of request: borrowing Request, way: Int,
        in batch: borrowing Batch,
        at now: UInt64
    ) -> Miss? {
        let address = request.clientBits
        let client = Self.mix(Self.mix(Self.mix(0, UInt64(way)), address.high), address.low)
        guard let miss = miss(query, of: client, in: batch, at: now) else { return nil }
        return Self.isOfConsumer(request) ? miss : nil
    }

    @inline(never)
    private static func isOfConsumer(_ request: borrowing Request) -> Bool {
        let isCommand = request.withHeader("User-Agent") { agent in
            agent?.extracting(last: CommandAgent.name.utf8.count).holds(CommandAgent.name) == true
        }
        return !isCommand && request.withHeader("Discovery-Node") { $0 == nil }
    }
}
