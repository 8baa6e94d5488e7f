import DiscoveryCore

/// Reads the metadata of an instance: a JSON object of strings, sent as text.
enum MetadataReader {
    enum Outcome: Equatable {
        /// No text at all.
        case nothing
        /// `null`, which bilibili nodes send if there is no metadata.
        case null
        case entries([InstanceContent.Entry])
    }

    static func read(_ text: Span<UInt8>, _ limits: WireLimits) throws(Rejection) -> Outcome {
        if text.isEmpty { return .nothing }
        var parser = JSONParser("metadata")
        let kind = try parser.kind(text)
        let outcome: Outcome
        switch kind {
        case .null:
            _ = try parser.scalar(text)
            outcome = .null
        case .object: outcome = .entries(try entries(&parser, text, limits))
        case .list: throw Rejection("metadata must be a JSON object, got an array")
        case .boolean, .number, .text:
            throw Rejection("metadata must be a JSON object, got a scalar")
        }
        try parser.end(text)
        return outcome
    }

    /// Reads the object that comes next.
    static func entries(
        _ parser: inout JSONParser, _ text: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> [InstanceContent.Entry] {
        var entries: [InstanceContent.Entry] = []
        entries.reserveCapacity(8)
        try parser.object(text) { parser, name throws(Rejection) in
            guard let value = try parser.scalar(text) else {
                let article = try parser.kind(text) == .object ? "an object" : "an array"
                throw Rejection(
                    "metadata must be an object of strings: \"\(Message.quote(name.span))\" is "
                        + article)
            }
            entries.append(InstanceContent.Entry(key: name, value: value))
        }
        guard entries.count <= limits.metadataEntriesMax else {
            throw Rejection(
                "metadata may have at most \(limits.metadataEntriesMax) entries, got "
                    + "\(entries.count)")
        }
        return entries
    }
}
