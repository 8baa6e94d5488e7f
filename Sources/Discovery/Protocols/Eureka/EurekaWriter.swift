internal import DiscoveryWire

/// Writes nested members in either of Eureka's forms; see `XMLReader` for how they correspond.
struct EurekaWriter {
    private(set) var bytes: [UInt8] = []
    private let isJSON: Bool
    /// Whether the innermost object has no member yet.
    private var isAtStart = true

    /// Begins the outermost object. In JSON its name is up to what holds it.
    init(_ name: String, in format: EurekaFormat) {
        isJSON = format.isJSON
        bytes.reserveCapacity(1_200)
        if isJSON { bytes.append("{") } else { begin(name) }
    }

    /// `type`: the class that Java is to create.
    mutating func open(_ name: String, type: String? = nil) {
        begin(name, attribute: type.map { ("class", $0) })
        guard isJSON else { return }
        bytes.append("{")
        isAtStart = true
        if let type { add("@class", type) }
    }

    mutating func close(_ name: String) {
        if isJSON { bytes.append("}") } else { end(name) }
        isAtStart = false
    }

    mutating func add(_ name: String, _ text: String) {
        begin(name)
        if isJSON { bytes.append(quoted: text.utf8.span) } else { escape(text) }
        end(name)
    }

    mutating func add(_ name: String, _ number: some BinaryInteger) {
        begin(name)
        bytes.append(String(number))
        end(name)
    }

    mutating func add(_ name: String, _ port: EurekaRecord.Port) {
        let isEnabled = port.isEnabled ? "true" : "false"
        if isJSON {
            open(name)
            add("$", port.number)
            add("@enabled", isEnabled)
        } else {
            begin(name, attribute: ("enabled", isEnabled))
            bytes.append(String(port.number))
        }
        close(name)
    }

    /// Only JSON names an attribute as a member.
    private mutating func begin(_ name: String, attribute: (name: String, value: String)? = nil) {
        if isJSON {
            if !isAtStart { bytes.append(UInt8(ascii: ",")) }
            isAtStart = false
            bytes.append(quoted: name.utf8.span)
            return bytes.append(UInt8(ascii: ":"))
        }
        bytes.append(UInt8(ascii: "<"))
        bytes.append(name)
        if let attribute { bytes.append(" \(attribute.name)=\"\(attribute.value)\"") }
        bytes.append(UInt8(ascii: ">"))
    }

    private mutating func end(_ name: String) {
        if isJSON { return }
        bytes.append("</")
        bytes.append(name)
        bytes.append(UInt8(ascii: ">"))
    }

    /// Characters that XML 1.0 cannot hold are left out.
    private mutating func escape(_ text: String) {
        let isPlain = text.utf8.allSatisfy {
            (0x20..<0x7F).contains($0) && $0 != 0x22 && $0 != 0x26 && $0 != 0x3C && $0 != 0x3E
        }
        if isPlain { return bytes.append(text) }
        for scalar in text.unicodeScalars {
            switch scalar {
            case "<": bytes.append("&lt;")
            case ">": bytes.append("&gt;")
            case "&": bytes.append("&amp;")
            case "\"": bytes.append("&quot;")
            case "\t", "\n", "\r": bytes.append("&#\(scalar.value);")
            case "\0"..<" ", "\u{FFFE}", "\u{FFFF}": break
            default: bytes += scalar.utf8
            }
        }
    }
}
