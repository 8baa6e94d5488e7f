import DiscoveryCore

/// Reads the path of a request, which has no query.
package enum PathText {
    /// The path decoded, and without `//`, `/./` and `/../`, as bilibili nodes read it. A slash at
    /// the end stays.
    package static func cleaned(_ path: Span<UInt8>) -> [UInt8] {
        let decoded = Percent.decoded(path)
        var cleaned: [UInt8] = []
        var isOpen = false
        let segments = decoded.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        for segment in segments {
            isOpen = segment.isEmpty || segment.elementsEqual([UInt8(ascii: ".")])
            if isOpen { continue }
            if segment.elementsEqual([UInt8(ascii: "."), UInt8(ascii: ".")]) {
                let slash = cleaned.lastIndex(of: UInt8(ascii: "/")) ?? 0
                cleaned.removeLast(cleaned.count - slash)
                continue
            }
            cleaned.append(UInt8(ascii: "/"))
            cleaned.append(contentsOf: segment)
        }
        if isOpen { cleaned.append(UInt8(ascii: "/")) }
        return cleaned
    }
}
