package import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryWire

/// What a node says about a response, so that `discovery forward` need not guess it from the body.
/// A request that has the header, with any value, gets it back in every response, errors too:
/// `env=prod&name=shop&zone=sh001&clock=1799164815000&list=1799164814489782635:pay&missing=0:cart`.
package struct NodeStatement: Sendable {
    package struct List: Sendable {
        package enum Content: String, Sendable {
            case filled = "list"
            case empty
            /// The node has no such app, or the caller may not read it.
            case missing
        }

        /// Empty unless the response is one of the native API.
        package let app: ArraySlice<UInt8>
        /// An app's timestamp, Consul's index or Eureka's version.
        package let version: Int64
        package let content: Content

        package init(app: ArraySlice<UInt8> = [], version: Int64, _ content: Content) {
            (self.app, self.version, self.content) = (app, version, content)
        }
    }

    package static let header: StaticString = "Discovery-Statement"
    /// How many milliseconds ago `forward` has acknowledged a write.
    package static let ageHeader: StaticString = "Discovery-Age"
    /// The `clock` by which a node had taken the earlier writes of that `forward`. A kept write
    /// counts as later, so that no wrong clock lets it lose against its own predecessor.
    package static let afterHeader: StaticString = "Discovery-After"
    /// The `clock` after which a node refuses a write. A proxy may still deliver a write that
    /// `forward` has given up, and that would undo later ones.
    package static let deadlineHeader: StaticString = "Discovery-Deadline"
    /// The zone of the caller's usual nodes, percent-encoded. Consul's and Eureka's clients name no
    /// zone, and must stay in theirs when `forward` turns to a node of another.
    package static let zoneHeader: StaticString = "Discovery-Zone"
    /// nginx refuses a response whose headers have more than 4 KB.
    private static let bytesMax = 2_500

    package let cluster: ClusterIdentity
    package let zone: String
    /// The node's time in milliseconds since 1970.
    package var clock: Int64 = 0
    /// Whether the node waits with an old store, and so is as good as down.
    package var isWaiting = false
    /// Whether the node lets a kept write lose against later writes; see `ageHeader`.
    package var honoursAge = false
    /// Whether another client behind the same proxy could get another response.
    package var dependsOnCaller = false
    /// The whole lists in the response. A delta of the native API is none.
    package var lists: [List] = []
    /// Whether further lists have not fitted into the header.
    package private(set) var hasMoreLists = false

    package init(_ cluster: ClusterIdentity, zone: String) {
        (self.cluster, self.zone) = (cluster, zone)
    }

    /// Skips what a later release has added.
    package init(text: String) {
        var (env, name, zone) = ("", "", "")
        for (key, value) in QueryText.pairs(text.utf8.span) {
            switch key {
            case "env": env = value
            case "name": name = value
            case "zone": zone = value
            case "clock": clock = Int64(value) ?? 0
            case "waiting": isWaiting = true
            case "age": honoursAge = true
            case "caller": dependsOnCaller = true
            case "more": hasMoreLists = true
            default:
                let parts = Array(value.utf8).split(
                    separator: UInt8(ascii: ":"), maxSplits: 1, omittingEmptySubsequences: false)
                guard let content = List.Content(rawValue: key), parts.count == 2,
                    let version = Int64(String(decoding: parts[0], as: UTF8.self))
                else { continue }
                lists.append(List(app: parts[1], version: version, content))
            }
        }
        (cluster, self.zone) = (ClusterIdentity(env: env, name: name), zone)
    }

    package var text: String {
        var text = cluster.value + "&zone=" + Self.escaped(zone.utf8) + "&clock=\(clock)"
        if isWaiting { text += "&waiting" }
        if honoursAge { text += "&age" }
        if dependsOnCaller { text += "&caller" }
        for list in lists {
            if text.utf8.count > Self.bytesMax { return text + "&more" }
            text += "&\(list.content.rawValue)=\(list.version):\(Self.escaped(list.app))"
        }
        return text
    }

    package static func escaped(_ name: some Collection<UInt8>) -> String {
        Percent.encoded(name) { !HostName.isNameByte($0) }
    }
}

extension Request {
    /// See `NodeStatement.ageHeader`. Zero without a valid header, and ten years at most.
    package var keptFor: TimeSpan {
        func milliseconds(in header: StaticString) -> Int64? {
            WebPages.text(of: header, in: self).flatMap { Int64($0) }.map { max(0, $0) }
        }
        guard let age = milliseconds(in: NodeStatement.ageHeader) else { return .zero }
        let now = Clocks.now.wall.nanoseconds / 1_000_000
        let sinceEarlier = now - (milliseconds(in: NodeStatement.afterHeader) ?? 0)
        return (sinceEarlier > 0 ? min(age, sinceEarlier - 1, 3_650 * 86_400_000) : 0)
            * TimeSpan.millisecond
    }
}
