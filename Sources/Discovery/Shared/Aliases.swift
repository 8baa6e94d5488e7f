package import DiscoveryCore

/// The table of everything that was released under another name, or with other values, and still
/// works. Each use gives a warning. If an old name and its new one are both given, the new one
/// wins.
///
/// The old names of the Swift library are in Client/Deprecated.swift, where the compiler warns.
package enum Aliases {
    // MARK: Commands

    package static let flags = [
        Flag(commands: ["register", "run"], old: "--version", new: "--app-version"),
        Flag(commands: ["run"], old: "--drain", new: "--grace", unit: "ms"),
        Flag(commands: ["watch"], old: "--pause", new: "--pause", unit: "ms"),
        Flag(commands: ["top"], old: "--interval", new: "--interval", unit: "s"),
    ]

    /// Read by commands only: nodes and the library have always read the new one.
    package static let nodesVariable = Name(old: "DISCOVERY_SERVER", new: "DISCOVERY_NODES")

    /// For `register`.
    package static let addressWithoutScheme =
        "--addr without a scheme is deprecated; use an address like http://10.0.0.1:8080"

    // MARK: Configuration

    package static let keys = [
        Name(old: "cluster.digest_seconds", new: "cluster.compare_seconds"),
        Name(old: "cluster.comparison_seconds", new: "cluster.fetch_all_seconds"),
    ]

    package static let retiredKeys = [
        RetiredKey(
            key: "cluster.renewal_delay_milliseconds", range: 0...5000,
            remedy: "remove it for the default, 200"
        ) { $0.cluster.renewalDelay = Int64($1) * TimeSpan.millisecond },
        RetiredKey(
            key: "registry.instances_max", range: 1...10_000_000,
            remedy: "use limits.memory_megabytes"
        ) { $0.instancesMax = $1 },
        RetiredKey(
            key: "registry.apps_max", range: 1...10_000_000, remedy: "use limits.memory_megabytes"
        ) { $0.appsMax = $1 },
        RetiredKey(
            // An xDS stream counts once for each app that it watches.
            key: "polls.waiters_max", range: 1...10_000_000, remedy: "use limits.connections_max"
        ) { $0.waitersMax = $1 },
    ]

    /// The released values of `registry.tombstones_max`.
    package static let tombstonesRange = 0...10_000_000

    /// The released values of `limits.connections_max`. `nodes`: how many are configured.
    package static func connectionsRange(filesMax: Int, nodes: Int) -> ClosedRange<Int> {
        1...max(filesMax - 64 - 34 * nodes, 16)
    }

    // MARK: Metrics

    /// Counters of events that cannot happen in this version. Queries that name them stay valid.
    package static let retiredCounters = [
        (
            name: "discovery_alignments_total",
            help: "Deprecated, always 0: nodes do not take over the timestamps of apps."
        )
    ]
}

extension Aliases {
    package struct Name: Sendable {
        package let old: String
        package let new: String

        /// `isOverruled`: whether the new name is given too.
        package func warning(isOverruled: Bool) -> String {
            isOverruled
                ? "\(old) is deprecated, and ignored because \(new) is given too"
                : "\(old) is deprecated; use \(new)"
        }

        package init(old: String, new: String) {
            self.old = old
            self.new = new
        }
    }

    /// A flag with a value.
    package struct Flag: Sendable {
        package let commands: [String]
        package let old: String
        package let new: String
        /// The unit of a bare number, if the value is a time.
        package var unit: String?
    }

    /// A key that keeps its effect, but has no successor with the same meaning.
    package struct RetiredKey: Sendable {
        package let key: String
        package let range: ClosedRange<Int>
        package let remedy: String
        package let apply: @Sendable (inout NodeSettings, Int) -> Void
    }
}
