/// A client that reads an app.
package struct Consumer: Hashable, Sendable {
    /// An empty appid stands for all apps of the env, and an empty env for all envs.
    package var app: AppKey
    package var client: ClientIdentity
    /// The name that the client gives for itself; empty if it gives none.
    package var host: String

    package init(of app: AppKey, client: ClientIdentity, host: String = "") {
        (self.app, self.client, self.host) = (app, client, host)
    }

    package var readsAllApps: Bool { app.appid.isEmpty }
}

/// The apps that one request has read.
package struct ReadReport: Sendable {
    package var consumers: [Consumer]
    /// Stands for the client's address, or for its network if one host may use many addresses.
    package var source: UInt64
    /// Whether the address may be forged, as that of a datagram may.
    package var isUnverified: Bool
    package var weightUse = WeightUse.unknown
    /// Whether the client is the Go SDK or an old kratos, which read a schedule only in one shape.
    package var needsShape = false
    /// The only zone that the request has asked for; empty: all.
    package var zone = ""

    package init(_ consumers: [Consumer], source: UInt64, isUnverified: Bool = false) {
        (self.consumers, self.source, self.isUnverified) = (consumers, source, isUnverified)
    }
}

package struct ConsumerQuery: Sendable {
    package enum Direction: Sendable {
        /// The clients that read the app.
        case consumers
        /// The apps that the app's instances read.
        case dependencies
    }

    package var app: AppKey
    package var direction: Direction

    package init(_ direction: Direction, of app: AppKey) {
        (self.direction, self.app) = (direction, app)
    }
}

/// What a node asks its peers for.
package enum ConsumerFilter: Equatable, Sendable {
    /// The consumers of the app, and the readers of all apps of its env.
    case app(AppKey)
    /// The consumers whose name or address has one of these hashes.
    case machines([UInt64])
}

/// The consumers that one node has seen.
package struct ConsumerPage: Equatable, Sendable {
    package struct Row: Equatable, Sendable {
        package var consumer: Consumer
        /// Up to a minute early.
        package var lastRead: WallTime
        package var weightUse: WeightUse
        /// The `ReadReport.zone` of the last read.
        package var zone: String
        /// Whether any read has had `ReadReport.needsShape`.
        package var needsShape = false

        package init(
            _ consumer: Consumer, lastRead: WallTime, weightUse: WeightUse = .unknown,
            zone: String = ""
        ) {
            (self.consumer, self.lastRead, self.weightUse, self.zone) = (
                consumer, lastRead, weightUse, zone
            )
        }
    }

    package static let rowsMax = 5_000

    package var rows: [Row] = []
    /// Whether a limit may have left consumers out.
    package var isTruncated = false
    /// The node knows the reads since this time.
    package var watchedSince: WallTime

    package init(watchedSince: WallTime) { self.watchedSince = watchedSince }
}

/// The consumers that all nodes have seen.
package struct ConsumerReport: Sendable {
    package struct Row: Sendable {
        package var consumer: Consumer
        package var lastRead: WallTime
        /// The address of the node that has served the last read.
        package var node: String
        package var weightUse: WeightUse
        package let zone: String
        package var needsShape = false
        /// The only app with an instance of the consumer's name, or else of its address.
        package var caller: AppKey?
    }

    /// How long a node remembers a read.
    package static let lifetime = TimeSpan.day
    private static let rowsMax = 2 * ConsumerPage.rowsMax

    package let query: ConsumerQuery
    /// When the query came.
    package let time: WallTime
    /// The page of each node that has answered, with the node's address.
    var pages: [(node: String, page: ConsumerPage)] = []
    package var unheard: [String] = []
    /// Which apps the response may name.
    package var isReadable: @Sendable (AppKey) -> Bool = { _ in true }
    /// Which consumers it may show. Anybody can register an instance at another team's address.
    package var isVisible: @Sendable (Consumer) -> Bool = { _ in true }
    /// If false, a row names only apps, and no host, address or principal.
    package var namesClients = true

    /// All nodes know the reads since this time.
    package var watchedSince: WallTime { pages.map(\.page.watchedSince).max() ?? time }

    /// Each consumer once, the latest first.
    package func rows(among callers: MachineApps) -> (rows: [Row], isTruncated: Bool) {
        var latest: [Consumer: Row] = [:]
        for (node, page) in pages {
            for row in page.rows {
                let known = latest[row.consumer]
                if known?.lastRead ?? .min < row.lastRead {
                    latest[row.consumer] = Row(
                        consumer: row.consumer, lastRead: row.lastRead, node: node,
                        weightUse: row.weightUse, zone: row.zone)
                }
                latest[row.consumer]?.weightUse = max(row.weightUse, known?.weightUse ?? .ignored)
                latest[row.consumer]?.needsShape = row.needsShape || known?.needsShape == true
            }
        }
        var isCut = pages.contains(where: \.page.isTruncated)
        let rows = latest.values.compactMap { row -> Row? in
            let (consumer, apps) = (row.consumer, callers.apps(of: row.consumer))
            if query.direction == .dependencies {
                guard apps.contains(query.app) else { return nil }
                guard isVisible(consumer), consumer.readsAllApps || isReadable(consumer.app) else {
                    isCut = true
                    return nil
                }
            }
            var row = row
            row.caller = apps.count == 1 ? apps.first(where: isReadable) : nil
            if !namesClients { row.consumer = Consumer(of: consumer.app, client: ClientIdentity()) }
            return row
        }.sorted { $0.lastRead > $1.lastRead }
        return (
            Array(rows.prefix(Self.rowsMax)),
            isCut || rows.count > Self.rowsMax
        )
    }
}

extension Consumer {
    /// The hashes of the name, if there is one, and of the address; see `EvacuationIndex.hash`.
    var machines: [UInt64] {
        [host, client.address].filter { !$0.isEmpty }.map {
            EvacuationIndex.hash(of: Array($0.utf8))
        }
    }
}
