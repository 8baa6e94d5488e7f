package import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// An instance as text, for protocols that have hosts and ports instead of URLs.
package struct InstanceFacts {
    package let appid: String
    package let zone: String
    package let hostname: String
    package let version: String
    package let addresses: InstanceAddresses
    /// See `InstanceContent.userMetadata`.
    package let metadata: [(key: String, value: String)]

    /// The first address, if it is a host alone: that of a service without a port.
    package let bareHost: String?
    private let content: InstanceContent

    /// The metadata key for tags, as a JSON list.
    package static let tagsKey = "discovery.tags"

    /// The instance's own tags, or else its metadata as `key=value`, and its version.
    package var tags: [String] {
        if let own = content.decoded([String].self, for: Self.tagsKey) { return own }
        let tags = metadata.map { $1.isEmpty ? $0 : "\($0)=\($1)" }
        return version.isEmpty || metadata.contains { $0.key == "version" }
            ? tags : tags + ["version=\(version)"]
    }

    /// The same as `tags`, but reads no more than it has to.
    package static func tags(of instance: Instance) -> [String] {
        instance.shown.decoded([String].self, for: tagsKey) ?? InstanceFacts(instance).tags
    }

    /// A URL without a path. `host` has no brackets.
    package static func url(scheme: String, host: String, port: UInt16) -> String {
        "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }

    /// Whether the text is an IP address or could be a host name, and so fits into a URL.
    package static func isHost(_ text: String) -> Bool {
        if text.utf8.span.has(":") { return !text.contains("%") && IPAddress(text) != nil }
        return (1...253).contains(text.utf8.count) && text.isASCIIName(allowing: ".-_")
    }

    package init(_ instance: Instance) {
        func text(_ bytes: some Collection<UInt8>) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        let (key, content) = (instance.key, instance.content)
        appid = text(key.packed[key.appid.range])
        zone = text(key.packed[key.zone.range])
        hostname = text(key.packed[key.hostname.range])
        version = text(content.programVersion)
        (metadata, addresses) = (content.userMetadata, InstanceAddresses(of: content))
        let first = addresses.all.isEmpty ? text(content.addresses.first ?? []) : ""
        bareHost = Self.isHost(first) ? first : nil
        self.content = instance.shown
    }
}

extension InstanceAddresses.Address {
    /// False too for an address that names a link, which means nothing on another machine.
    package var isIP: Bool { !host.utf8.span.has("%") && IPAddress(host) != nil }
}

extension InstanceContent {
    /// Sorted by key, without the keys that only nodes and commands use.
    package var userMetadata: [(key: String, value: String)] {
        let reserved = "discovery."
        return metadata {
            !$0.extracting(first: reserved.utf8.count).holdsSame(as: reserved.utf8.span)
        }
    }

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

extension String {
    /// Without white space at the ends.
    package var trimmed: String {
        let visible = UInt8(ascii: "!")...UInt8(ascii: "~")
        if visible.contains(utf8.first ?? 0), visible.contains(utf8.last ?? 0) { return self }
        guard let last = lastIndex(where: { !$0.isWhitespace }) else { return "" }
        return String(self[...last].drop(while: \.isWhitespace))
    }
}
