package import DiscoveryCore
internal import DiscoveryShared

/// An instance as text, for protocols that have hosts and ports instead of URLs.
package struct InstanceFacts {
    package struct Address {
        package let url: String
        /// In lower case; empty if the address has none.
        package let scheme: String
        /// Without brackets.
        package let host: String
        package let port: UInt16

        /// False too for an address that names a link, which means nothing on another machine.
        package var isIP: Bool { !host.contains("%") && IPAddress(host) != nil }
    }

    package let appid: String
    package let zone: String
    package let hostname: String
    package let region: String
    package let version: String
    /// The addresses that have a host and a port, in their order.
    package let addresses: [Address]
    /// Sorted by key, without the keys that only nodes and commands use.
    package let metadata: [(key: String, value: String)]

    package init(_ instance: Instance) {
        func text(_ bytes: some Collection<UInt8>) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        let (key, content) = (instance.key, instance.content.unpacked)
        appid = text(key.packed[key.appid.range])
        zone = text(key.packed[key.zone.range])
        hostname = text(key.packed[key.hostname.range])
        (region, version) = (text(content.region), text(content.version))
        addresses = content.addrs.compactMap { url in
            guard let parts = URLParts(url), !parts.host.isEmpty else { return nil }
            return Address(
                url: text(url), scheme: text(parts.scheme).lowercased(), host: text(parts.host),
                port: parts.port)
        }
        metadata = content.metadata.map { (text($0.key), text($0.value)) }
            .filter { !$0.0.hasPrefix("discovery.") }
    }
}
