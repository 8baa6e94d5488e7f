internal import DiscoveryWire

/// The forms of Eureka's documents.
enum EurekaFormat: Hashable {
    case json, xml
    /// JSON in which the metadata `weight` is a number. APISIX refuses an app over a text there,
    /// and Steeltoe the whole list over a number.
    case jsonForAPISIX

    /// XML, unless `Accept` names JSON with a weight above 0 and no less than that of XML.
    init(accept: String) {
        var weights = (json: 0.0, xml: 0.0)
        for range in accept.lowercased().split(separator: ",") {
            let parts = range.filter { !$0.isWhitespace }.split(separator: ";")
            guard let type = parts.first else { continue }
            let weight = parts.first { $0.hasPrefix("q=") }.flatMap { Double($0.dropFirst(2)) } ?? 1
            if type.contains("json") { weights.json = max(weights.json, weight) }
            if type.contains("xml") { weights.xml = max(weights.xml, weight) }
        }
        self = weights.json > 0 && weights.json >= weights.xml ? .json : .xml
    }

    var isJSON: Bool { self != .xml }

    var contentType: String { isJSON ? "application/json" : "application/xml" }

    /// The bytes around the items of `list`, in an object `name` that has `members` before it. In
    /// JSON the name is up to what holds the object.
    func frame(_ name: String, _ members: KeyValuePairs<String, String>, list: String)
        -> (start: [UInt8], end: [UInt8])
    {
        var out = EurekaWriter(name, in: self)
        for (key, text) in members { out.add(key, text) }
        if isJSON { return (out.bytes + #","\#(list)":["#.utf8, Array("]}".utf8)) }
        return (out.bytes, Array("</\(name)>".utf8))
    }

    var separator: [UInt8] { isJSON ? [UInt8(ascii: ",")] : [] }

    /// Metadata keys become names of elements, and one bad name would spoil the list for all
    /// readers. To Java's JSON reader, `@class` names a type.
    func canHold(key: String) -> Bool {
        if isJSON { return key != "@class" }
        return !key.isEmpty
            && key.unicodeScalars.enumerated().allSatisfy { index, scalar in
                switch scalar {
                case "a"..."z", "A"..."Z", "_", "À"..."Ö", "Ø"..."ö", "ø"..."ÿ", "一"..."龥": true
                case "0"..."9", ".", "-": index > 0
                default: false
                }
            }
    }
}

extension JSONTree {
    /// Clients send numbers and booleans as text too, and the other way round.
    var scalarText: String? {
        switch self {
        case .text(let text), .number(let text): text
        case .integer(let number): "\(number)"
        case .boolean(let flag): "\(flag)"
        case .null, .list, .object: nil
        }
    }
}
