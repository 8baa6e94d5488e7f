/// The IDs by which a foreign protocol knows an instance. They name neither app nor host, and may
/// repeat from host to host.
package struct ExternalIDs {
    /// The metadata keys of `ids` and `hosts`, with one in a line.
    package static let idsKey = "discovery.ids"
    package static let hostsKey = "discovery.hosts"
    private static let hostsMax = 2
    private static let idsMax = 1 + Declarations.checksMax

    let ids: ArraySlice<ArraySlice<UInt8>>
    /// The hosts that mean this instance by its IDs, the most likely first.
    let hosts: ArraySlice<ArraySlice<UInt8>>
    /// The only host, if the instance has registered from its own address; nil behind a proxy.
    package let ownHost: ArraySlice<UInt8>?

    /// Nil if the instance has none.
    package init?(_ content: InstanceContent) {
        guard let ids = content.value(for: Self.idsKey) else { return nil }
        func lines(_ text: ArraySlice<UInt8>, _ countMax: Int) -> ArraySlice<ArraySlice<UInt8>> {
            text.split(separator: UInt8(ascii: "\n"), maxSplits: countMax).prefix(countMax)
        }
        self.ids = lines(ids, Self.idsMax)
        let text = content.value(for: Self.hostsKey) ?? []
        hosts = lines(text, Self.hostsMax)
        ownHost = text.contains(UInt8(ascii: "\n")) ? nil : text
    }
}
