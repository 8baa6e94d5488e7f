import DiscoveryModel

extension Span<UInt8> {
    package func holds(_ text: String) -> Bool { holdsSame(as: text.utf8.span) }
}
