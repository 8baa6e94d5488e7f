internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Writes Eureka's two forms from one tree; see `XMLReader` for how they correspond.
enum EurekaFormat: Hashable {
    case json, xml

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

    var contentType: String { self == .json ? "application/json" : "application/xml" }

    /// The whole document for a tree.
    func document(_ name: String, _ tree: JSONTree) -> [UInt8] {
        self == .json ? Array(JSONTree(members: [name: tree]).json.utf8) : item(name, tree)
    }

    /// One item of a list of that name.
    func item(_ name: String, _ tree: JSONTree) -> [UInt8] {
        if self == .json { return Array(tree.json.utf8) }
        var out: [UInt8] = []
        Self.append(element: name, tree, to: &out)
        return out
    }

    /// The bytes around the items of `list`, in an object `name` that has `members` before it. In
    /// JSON the name is up to what holds the object.
    func frame(_ name: String, _ members: KeyValuePairs<String, JSONTree>, list: String)
        -> (start: [UInt8], end: [UInt8])
    {
        let whole = item(name, JSONTree(members: members))
        if self == .json { return (whole.dropLast() + #","\#(list)":["#.utf8, Array("]}".utf8)) }
        let end = Array("</\(name)>".utf8)
        return (whole.dropLast(end.count), end)
    }

    var separator: [UInt8] { self == .json ? [UInt8(ascii: ",")] : [] }

    /// Metadata keys become names of elements, and one bad name would spoil the list for all
    /// readers. To Java's JSON reader, `@class` names a type.
    func canHold(key: String) -> Bool {
        if self == .json { return key != "@class" }
        return !key.isEmpty
            && key.unicodeScalars.enumerated().allSatisfy { index, scalar in
                switch scalar {
                case "a"..."z", "A"..."Z", "_", "À"..."Ö", "Ø"..."ö", "ø"..."ÿ", "一"..."龥": true
                case "0"..."9", ".", "-": index > 0
                default: false
                }
            }
    }

    private static func append(element name: String, _ tree: JSONTree, to out: inout [UInt8]) {
        out += "<\(name)".utf8
        for member in tree.members where member.name.hasPrefix("@") {
            out += " \(member.name.dropFirst())=\"".utf8
            append(text: member.value, to: &out)
            out += "\"".utf8
        }
        out += ">".utf8
        append(text: tree.membersIfAny == nil ? tree : tree["$"], to: &out)
        for member in tree.members where !member.name.hasPrefix("@") && member.name != "$" {
            append(element: member.name, member.value, to: &out)
        }
        out += "</\(name)>".utf8
    }

    /// Characters that XML 1.0 cannot hold are left out.
    private static func append(text tree: JSONTree, to out: inout [UInt8]) {
        for scalar in (tree.scalarText ?? "").unicodeScalars {
            switch scalar {
            case "<": out += "&lt;".utf8
            case ">": out += "&gt;".utf8
            case "&": out += "&amp;".utf8
            case "\"": out += "&quot;".utf8
            case "\t", "\n", "\r": out += "&#\(scalar.value);".utf8
            case "\0"..<" ", "\u{FFFE}", "\u{FFFF}": break
            default: out += scalar.utf8
            }
        }
    }
}

extension JSONTree {
    /// An object with the members in this order, without those that are null.
    init(members: KeyValuePairs<String, JSONTree>) {
        self = .object(members.filter { $0.value != .null }.map(Member.init))
    }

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
