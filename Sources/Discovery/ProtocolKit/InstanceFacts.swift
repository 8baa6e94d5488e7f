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
        /// What the metadata calls the port, in lower case.
        let portNames: [String]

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

    /// The first address, if it is a host alone: that of a service without a port.
    package let bareHost: String?
    private let content: InstanceContent

    private static let portNamesMax = 2
    /// The metadata key for tags, as a JSON list.
    package static let tagsKey = "discovery.tags"

    /// The name or the number of the port that the instance calls its main one.
    var mainPort: String? { content.text(for: PortRole.mainKey)?.lowercased() }

    /// The instance's own tags, or else its metadata as `key=value`, and its version.
    package var tags: [String] {
        if let own = content.decoded([String].self, for: Self.tagsKey) { return own }
        let tags = metadata.map { $1.isEmpty ? $0 : "\($0)=\($1)" }
        return version.isEmpty || metadata.contains { $0.key == "version" }
            ? tags : tags + ["version=\(version)"]
    }

    /// A URL without a path. `host` has no brackets.
    package static func url(scheme: String, host: String, port: UInt16) -> String {
        "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }

    /// Whether the text is an IP address or could be a host name, and so fits into a URL.
    package static func isHost(_ text: String) -> Bool {
        if text.contains(":") { return !text.contains("%") && IPAddress(text) != nil }
        return (1...253).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) }
    }

    package init(_ instance: Instance) {
        func text(_ bytes: some Collection<UInt8>) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        let (key, content) = (instance.key, instance.content.unpacked)
        appid = text(key.packed[key.appid.range])
        zone = text(key.packed[key.zone.range])
        hostname = text(key.packed[key.hostname.range])
        (region, version) = (text(content.region), text(content.version))
        metadata = content.metadata.map { (text($0.key), text($0.value)) }
            .filter { !$0.0.hasPrefix("discovery.") }
        var portNames: [UInt16: [String]] = [:]
        for (key, value) in metadata where key.hasPrefix(PortRole.namePrefix) {
            guard let port = UInt16(value), portNames[port]?.count ?? 0 < Self.portNamesMax else {
                continue
            }
            portNames[port, default: []].append(
                key.dropFirst(PortRole.namePrefix.count).lowercased())
        }
        addresses = content.addrs.compactMap { url in
            guard let parts = URLParts(url), !parts.host.isEmpty else { return nil }
            return Address(
                url: text(url), scheme: text(parts.scheme).lowercased(), host: text(parts.host),
                port: parts.port, portNames: portNames[parts.port] ?? [])
        }
        let first = text(content.addrs.first ?? [])
        bareHost = addresses.isEmpty && Self.isHost(first) ? first : nil
        self.content = instance.shown
    }
}

extension InstanceContent {
    /// The value of a metadata key; nil if it is missing or empty.
    package func text(for key: String) -> String? {
        value(for: key).map { String(decoding: $0, as: UTF8.self) }
    }
}

extension InstanceContent.Entry {
    package init(_ key: String, _ value: String) {
        self.init(key: Array(key.utf8), value: Array(value.utf8))
    }
}
