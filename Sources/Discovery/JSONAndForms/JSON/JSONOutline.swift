import DiscoveryModel

/// Where the members of a JSON object are, down to some depth. Cutting the lists out of a response
/// takes one pass over its bytes, where a `JSONTree` would cost more than forwarding it.
package struct JSONOutline {
    /// As it is written, with its quotation marks.
    package private(set) var name: ArraySlice<UInt8> = []
    package private(set) var bytes: ArraySlice<UInt8> = []
    package private(set) var members: [JSONOutline] = []

    /// Five times the instances that a response can have. The outline ends after so many.
    private static let membersMax = 1_000_000

    /// Malformed text gives some outline. `opensLists`: a member that is a list has its items as
    /// members, at no further depth.
    package init(_ text: [UInt8], depth: Int, opensLists: Bool = false) {
        var (index, count) = (0, 0)
        self.init(text, at: &index, count: &count, depth: depth, lists: opensLists)
    }

    private init(
        _ text: [UInt8], at index: inout Int, count: inout Int, depth: Int, lists: Bool = false,
        isItem: Bool = false
    ) {
        Self.skipSpace(text.span, &index)
        let start = index
        if depth > 0, index < text.count, text[index] == UInt8(ascii: "{") {
            repeat {
                (index, count) = (index + 1, count + 1)
                let name = JSONOutline(text, at: &index, count: &count, depth: 0)
                guard index < text.count, text[index] == UInt8(ascii: ":") else { break }
                index += 1
                members.append(
                    JSONOutline(text, at: &index, count: &count, depth: depth - 1, lists: lists))
                members[members.count - 1].name = name.bytes
            } while count < Self.membersMax && Self.isAtComma(text, &index)
            index = min(index + 1, text.count)
        } else if lists, !isItem, index < text.count, text[index] == UInt8(ascii: "[") {
            repeat {
                (index, count) = (index + 1, count + 1)
                let item = JSONOutline(
                    text, at: &index, count: &count, depth: depth, lists: true, isItem: true)
                if !item.bytes.isEmpty { members.append(item) }
            } while count < Self.membersMax && Self.isAtComma(text, &index)
            index = min(index + 1, text.count)
        } else {
            index = Self.end(ofValueAt: index, in: text.span)
        }
        bytes = text[start..<index]
    }

    private static func skipSpace(_ text: Span<UInt8>, _ index: inout Int) {
        while index < text.count, text[index] <= UInt8(ascii: " ") { index += 1 }
    }

    private static func isAtComma(_ text: [UInt8], _ index: inout Int) -> Bool {
        skipSpace(text.span, &index)
        return index < text.count && text[index] == UInt8(ascii: ",")
    }

    package func has(name wanted: String) -> Bool {
        guard name.contains(UInt8(ascii: "\\")) else {
            return name.dropFirst().prefix { $0 != UInt8(ascii: "\"") }.elementsEqual(wanted.utf8)
        }
        return JSONOutline(Array(name), depth: 0).tree.text == wanted
    }

    package subscript(name: String) -> JSONOutline? { members.first { $0.has(name: name) } }

    /// Null if the value is malformed.
    package var tree: JSONTree {
        do throws(Rejection) { return try JSONTree.read(bytes.span, "") } catch { return .null }
    }

    /// Finds the value of one member without an outline. A name with an escape is not found.
    package static func value(of name: String, inObjectAt start: Int, of text: Span<UInt8>)
        -> Range<Int>?
    {
        var index = start
        skipSpace(text, &index)
        var separator = UInt8(ascii: "{")
        while index < text.count, text[index] == separator {
            (index, separator) = (index + 1, UInt8(ascii: ","))
            skipSpace(text, &index)
            let (colon, quote) = (end(ofValueAt: index, in: text), index + 1 + name.utf8.count)
            guard colon < text.count else { break }
            let isNamed =
                quote < colon && text[quote] == UInt8(ascii: "\"")
                && text.extracting(index + 1..<quote).holds(name)
            index = end(ofValueAt: colon + 1, in: text)
            if isNamed { return colon + 1..<index }
        }
        return nil
    }

    /// The index of the comma, colon or bracket after a value or a name.
    package static func end(ofValueAt start: Int, in text: Span<UInt8>) -> Int {
        var (index, depth, quotes) = (start, 0, UInt8(0))
        while index < text.count {
            if depth > 0 { index = skipPlain(from: index, in: text, quotes: &quotes) }
            guard index < text.count else { break }
            switch (text[index], quotes.isMultiple(of: 2)) {
            case (UInt8(ascii: "\""), _): quotes &+= 1
            case (UInt8(ascii: "\\"), _): index += 1
            case (UInt8(ascii: "{"), true), (UInt8(ascii: "["), true): depth += 1
            case (UInt8(ascii: "}"), true), (UInt8(ascii: "]"), true):
                if depth == 0 { return index }
                depth -= 1
            case (UInt8(ascii: ","), true), (UInt8(ascii: ":"), true):
                if depth == 0 { return index }
            default: break
            }
            index += 1
        }
        return text.count
    }

    /// Goes to the next of `[\]{|}`, and counts quotation marks without a branch.
    private static func skipPlain(from start: Int, in text: Span<UInt8>, quotes: inout UInt8) -> Int
    {
        for index in start..<text.count {
            let byte = text[index]
            if (byte | 0x20) &- UInt8(ascii: "{") < 3 { return index }
            quotes &+= byte == UInt8(ascii: "\"") ? 1 : 0
        }
        return text.count
    }
}
