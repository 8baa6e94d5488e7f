import DiscoveryCore

/// Reads a JSON request body: an object whose members are named like the parameters of a form, in
/// upper or lower case. Lists are arrays, and metadata is a string or an object.
enum JSONReader {
    static func readBody(
        _ body: Span<UInt8>, into fields: inout Fields, limits: WireLimits
    ) throws(Rejection) {
        guard body.count <= limits.jsonBytesMax else {
            throw Rejection(
                "a JSON body may have at most \(limits.jsonBytesMax) bytes, got \(body.count)")
        }
        if let repaired = body.repairedUTF8 {
            try readMembers(repaired.span, into: &fields, limits)
        } else {
            try readMembers(body, into: &fields, limits)
        }
    }

    private static func readMembers(
        _ body: Span<UInt8>, into fields: inout Fields, _ limits: WireLimits
    ) throws(Rejection) {
        var parser = JSONParser("the body")
        guard try parser.kind(body) == .object else {
            throw Rejection("the body must be a JSON object")
        }
        let table = FieldTable()
        let start = fields.pairs.count
        try parser.object(body) { parser, name throws(Rejection) in
            // bilibili nodes ignore upper and lower case in the names of members.
            let name = ShortName(lowercasing: name)
            let field = table.find(name)
            if field == nil, fields.unknownName == nil { fields.unknownName = name }
            guard try parser.kind(body) == .list else {
                return try append(field, &parser, body, to: &fields, limits)
            }
            try parser.list(body) { parser throws(Rejection) in
                try append(field, &parser, body, to: &fields, limits)
            }
        }
        try parser.end(body)
        fields.repairAndIndex(from: start)
    }

    /// `name`: nil if no route has this parameter.
    private static func append(
        _ name: FieldName?, _ parser: inout JSONParser, _ body: Span<UInt8>,
        to fields: inout Fields, _ limits: WireLimits
    ) throws(Rejection) {
        fields.pairCount += 1
        guard fields.pairCount <= limits.pairsMax else {
            throw Rejection("at most \(limits.pairsMax) parameters are allowed in a request")
        }
        if let value = try parser.scalar(body) {
            if let name { fields.append(name, value) }
            return
        }
        let isObject = try parser.kind(body) == .object
        guard let name else {
            _ = try parser.tree(body)
            return
        }
        guard isObject, name == .metadata else {
            let article = isObject ? "an object" : "an array"
            throw Rejection("\(name.text) must be a string, got \(article)")
        }
        // Written as text, so that it is read like metadata that was sent as a string.
        var text: [UInt8] = []
        text.append(object: try MetadataReader.entries(&parser, body, limits))
        fields.append(.metadata, text)
    }
}
