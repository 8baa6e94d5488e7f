package import DiscoveryCore

/// What a request may hold at most. A request over a limit is answered -400, with the limit and
/// what was found. Nothing is cut off silently.
package struct WireLimits: Sendable, Equatable {
    /// Parameters in query and body together, unknown ones included. Empty pairs (`&&`) do not
    /// count.
    package var pairsMax = 10_000
    /// Bytes of zone, env, appid and hostname. In a packed key each has one length byte.
    package var keyBytesMax = KeyField.bytesMax
    /// Bytes of region, version, color and each address. The longest one seen in production is an
    /// address with a query, of some 200 bytes.
    package var fieldBytesMax = 1024
    package var addrsMax = 64
    package var metadataEntriesMax = NodeSettings.metadataEntriesMax
    /// Bytes of one metadata object as it is sent. Less than the two length bytes of a packed field
    /// can count.
    package var metadataBytesMax = 60_000
    /// Applications in one fetchs or polls. A held poll has a subscription for each of them.
    package var appsMax = 1_000
    /// Hosts in one set.
    package var hostsMax = 1_000
    /// Bytes of a JSON body. Everything a registration may hold fits into a tenth of it.
    package var jsonBytesMax = 1 << 20
    /// Bytes of another node's answer to fetch/all. An instance takes some 400, so there is room
    /// for more than two million. Reading the answer takes about four times as much memory.
    package var fetchAllBytesMax = 1 << 30

    package init() {}
}

/// How `instances` is written.
package enum InstancesShape: Hashable, Sendable {
    /// A map of zone to instances, as bilibili nodes write it.
    case byZone
    /// An array, and the map as `zone_instances`: the form that an unchanged brpc reads.
    case array
}

package struct WireSettings: Sendable, Equatable {
    package var limits = WireLimits()
    /// How long a poll is held without a header that shortens it.
    package var pollHold = NodeSettings().pollHold

    package init() {}
}
