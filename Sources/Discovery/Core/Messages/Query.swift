/// A read of instances: which ones, and whether it waits for a change.
package struct Query: Sendable {
    package enum Scope: Sendable {
        /// These entries of `Batch.askedApps`.
        case apps(Range<Int>, Filter = Filter())
        /// All apps of an env. `latest`: the timestamp that the client has, 0 if it has nothing.
        case catalog(env: [UInt8], latest: Int64 = 0)
        /// The catalog of an env with its `RecentChanges`. Never waits.
        case changes(env: [UInt8])
        /// The apps of all envs as one catalog. Never waits.
        case allCatalogs
        /// All instances, with the times of their renewals. Never waits.
        case everything
    }

    /// Only apps are filtered here. All callers share the view of a larger scope.
    package struct Filter: Sendable {
        /// A zone name in `Batch.bytes`; empty: all zones.
        package var zone: ByteRange
        /// Bits of `InstanceStatus.mask`; at least one.
        package var statuses: UInt8
        /// Whether the times of renewals may be `NodeSettings.fetchAge` old at most. Otherwise a
        /// view is used until its app changes. Ignored with a wait.
        package var needsRenewalTimes: Bool

        package static var anyStatus: Filter {
            Filter(statuses: InstanceStatus.up.mask | InstanceStatus.waiting.mask)
        }

        package init(
            zone: ByteRange = .empty, statuses: UInt8 = InstanceStatus.up.mask,
            needsRenewalTimes: Bool = false
        ) {
            self.zone = zone
            self.statuses = statuses
            self.needsRenewalTimes = needsRenewalTimes
        }
    }

    /// Holds the query until the client's timestamps are out of date. The outcome of a wait on apps
    /// has only those that have changed.
    package struct Wait: Sendable {
        package struct Options: OptionSet, Sendable {
            package let rawValue: UInt8

            package init(rawValue: UInt8) { self.rawValue = rawValue }

            /// Like `[]`, which costs a thousand instructions outside this module.
            package static var plain: Options { Options(rawValue: 0) }
            /// The outcome has the unchanged apps too, for clients that replace all they know.
            package static var includesUnchanged: Options { Options(rawValue: 1) }
            /// The wait does not begin if none of the apps has an instance.
            package static var needsInstance: Options { Options(rawValue: 2) }
            /// A list that is empty already ends the wait at once, if the client has another one.
            /// Not for clients that ignore empty lists: they would ask again without a pause.
            /// A wait on a catalog always behaves so.
            package static var emptyIsChange: Options { Options(rawValue: 4) }
            /// The response will be compressed, so it costs less; see `WatchThrottle`.
            package static var isCompressed: Options { Options(rawValue: 8) }
            /// The deadline gives the list again instead of `.unchanged`. For a catalog or one app.
            /// Such clients have one address, so a stopping node refuses only what it would hold.
            package static var endsWithList: Options { Options(rawValue: 16) }
            /// The client has its list from this process, however old the timestamp is.
            package static var hasOwnList: Options { Options(rawValue: 32) }
            /// The restart of an instance ends the wait too, although the timestamp stays the same.
            /// So do new addresses of its host name.
            package static var endsAtRestart: Options { Options(rawValue: 64) }
            /// The client may have kept its timestamps in doubles, as JavaScript does.
            package static var mayBeRounded: Options { Options(rawValue: 128) }
        }

        /// `NodeSettings.pollHold` is the limit.
        package var hold: TimeSpan
        /// The hostname that the client gives, in `Batch.bytes`. It is only for a `ReadReport`.
        package var consumer: ByteRange
        package var options: Options

        package init(hold: TimeSpan, consumer: ByteRange = .empty, options: Options = .plain) {
            self.hold = hold
            self.consumer = consumer
            self.options = options
        }
    }

    /// The kind of client, which decides what a refilling node withholds; see `Readiness`.
    package enum Reader: UInt8, CaseIterable, Sendable {
        case consumer
        /// Core finds this case itself, from the timestamps in a query.
        case consumerWithEarlierList
        /// A client of DNS, which keeps no list through an error.
        case resolver
        /// A provider or an importer looks whether it has to register.
        case provider
    }

    package var scope: Scope
    package var wait: Wait?
    /// For a catalog: the client takes the lists in it for complete; see `Readiness`.
    package var needsAllInstances: Bool
    package var reader = Reader.consumer
    /// Under ACLs the catalog has only the apps that the caller may write.
    package var isOfOwnApps = false
    /// Names a client that reads a catalog, and may then ask for its changes.
    package var client: UInt64?
    /// Only for a `ReadReport`.
    package var weightUse = WeightUse.unknown

    package init(_ scope: Scope, wait: Wait? = nil, needsAllInstances: Bool = false) {
        self.scope = scope
        self.wait = wait
        self.needsAllInstances = needsAllInstances
    }

    package func with(weights: WeightUse) -> Query {
        var query = self
        query.weightUse = weights
        return query
    }
}

/// One of the apps of a query.
package struct AskedApp: Sendable {
    /// A packed application key in `Batch.bytes`.
    package var app: ByteRange
    /// The `latest_timestamp` the client has, 0 if it has nothing.
    package var latest: Int64
    /// The caller may not read the app. It is reported as missing, and never waited for.
    package var isDenied = false
    /// Only in a wait: the client takes a delta, and has the list with this cursor.
    package var cursor: Cursor?

    package init(app: ByteRange, latest: Int64) {
        self.app = app
        self.latest = latest
    }
}
