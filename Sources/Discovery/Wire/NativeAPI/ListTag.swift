/// The entity tag of a list, such as `W/"1795540916351032970"`: the list's timestamp. The tag is
/// weak, because the times of heartbeats differ between two responses with the same list.
package enum ListTag {
    package static func text(of latest: Int64) -> String { "W/\"\(latest)\"" }

    /// The timestamp of the first tag in a header; 0 if that is not the tag of a list.
    package static func latest(in header: Span<UInt8>) -> Int64 {
        let quote = UInt8(ascii: "\"")
        var start = 0
        while start < header.count, header[start] != quote { start += 1 }
        var end = start + 1
        while end < header.count, header[end] != quote { end += 1 }
        guard end < header.count,
            case .value(let latest) = WholeNumber.read(header.extracting(start + 1..<end))
        else { return 0 }
        return max(0, latest)
    }
}
