internal import CDiscoveryExpat
internal import DiscoveryCore
internal import DiscoveryWire

/// Reads an XML document into the tree that Eureka's JSON has for it: an attribute is a member with
/// `@`, and the text of an element with attributes is the member `$`.
@safe final class XMLReader {
    private struct Element {
        let name: String
        var members: [JSONTree.Member]
        var text: [UInt8] = []
    }

    static let depthMax = 16

    private let parser: XML_Parser
    private var valuesLeft: Int
    /// The first stands for the document.
    private var open = [Element(name: "", members: [])]
    private var problem: String?

    /// A document type is refused, so there are no entities to expand or to fetch. expat reads
    /// UTF-8 and UTF-16. It is told to ignore the declared encoding, which .NET often gives
    /// wrongly.
    static func read(_ text: Span<UInt8>, valuesMax: Int) throws(Rejection) -> JSONTree {
        guard let parser = unsafe XML_ParserCreate("UTF-8") else {
            throw Rejection("no memory is left for reading XML", refusal: .overloaded)
        }
        defer { unsafe XML_ParserFree(parser) }
        let reader = unsafe XMLReader(parser, valuesMax: valuesMax)
        // expat takes nothing before the declaration.
        let first = text.indices.first { !" \t\r\n".utf8.contains(text[$0]) }
        let start = first.flatMap { text[$0] == UInt8(ascii: "<") ? $0 : nil } ?? 0
        let status = unsafe text.extracting(start...).withUnsafeBytes { bytes in
            unsafe XML_Parse(
                parser, bytes.baseAddress?.assumingMemoryBound(to: CChar.self), Int32(bytes.count),
                1)
        }
        guard status == XML_STATUS_OK else {
            // expat has no error of its own for bytes of another charset. UTF-16 has zero bytes.
            if unsafe XML_GetErrorCode(parser) == XML_ERROR_INVALID_TOKEN, !text.copied.contains(0)
            {
                try TextPlace.requireUTF8(text, "the body")
            }
            let skipped = (0..<start).count { text[$0] == 0x0A }
            let line = Int(unsafe discovery_xml_line(parser)) + skipped
            let column = unsafe discovery_xml_column(parser) + 1
            throw Rejection(
                "the body is no XML that can be read: line \(line), column \(column): "
                    + (reader.problem ?? reader.mistake))
        }
        return .object(reader.open[0].members)
    }

    private init(_ parser: XML_Parser, valuesMax: Int) {
        unsafe self.parser = parser
        valuesLeft = valuesMax
        // `read` uses the reader after the parser has finished, and so keeps it alive.
        unsafe XML_SetUserData(parser, Unmanaged.passUnretained(self).toOpaque())
        unsafe XML_SetStartDoctypeDeclHandler(parser) { reader, _, _, _, _ in
            unsafe XMLReader.of(reader)?.stop("it has a document type")
        }
        unsafe XML_SetStartElementHandler(parser) { reader, name, attributes in
            var (texts, next) = unsafe ([String](), attributes)
            while let text = unsafe next?.pointee {
                texts.append(unsafe String(cString: text))
                unsafe next = next?.successor()
            }
            unsafe XMLReader.of(reader)?.begin(
                name.map(String.init(cString:)) ?? "", attributes: texts)
        }
        unsafe XML_SetEndElementHandler(parser) { reader, _ in unsafe XMLReader.of(reader)?.end() }
        unsafe XML_SetCharacterDataHandler(parser) { reader, text, count in
            unsafe XMLReader.of(reader)?.add(
                Array(UnsafeRawBufferPointer(start: text, count: Int(count))))
        }
    }

    private var mistake: String {
        let code = unsafe XML_GetErrorCode(parser)
        let text = unsafe String(cString: XML_ErrorString(code))
        switch code {
        case XML_ERROR_TAG_MISMATCH, XML_ERROR_NO_ELEMENTS:
            return "expected </\(Message.quote(open[open.count - 1].name))>"
        case XML_ERROR_INVALID_TOKEN, XML_ERROR_UNDEFINED_ENTITY:
            return text + "; in a text, write & as &amp; and < as &lt;, and quote attributes"
        default: return text
        }
    }

    /// Nil once the reader has stopped: expat may still call handlers then.
    private static func of(_ pointer: UnsafeMutableRawPointer?) -> XMLReader? {
        guard let pointer = unsafe pointer else { return nil }
        let reader = unsafe Unmanaged<XMLReader>.fromOpaque(pointer).takeUnretainedValue()
        return reader.problem == nil ? reader : nil
    }

    private func stop(_ cause: String) {
        problem = cause
        unsafe XML_StopParser(parser, 0)
    }

    /// `attributes`: names and values in turn.
    private func begin(_ name: String, attributes: [String]) {
        valuesLeft -= 1 + attributes.count / 2
        if valuesLeft < 0 { return stop("it has too many elements") }
        if open.count > Self.depthMax { return stop("it is nested too deeply") }
        let members = stride(from: 1, to: attributes.count, by: 2).map {
            JSONTree.Member(name: "@" + attributes[$0 - 1], value: .text(attributes[$0]))
        }
        open.append(Element(name: name, members: members))
    }

    private func add(_ text: [UInt8]) { open[open.count - 1].text += text }

    private func end() {
        let element = open.removeLast()
        let text = JSONTree.text(String(decoding: element.text, as: UTF8.self))
        let isLeaf = element.members.allSatisfy { $0.name.hasPrefix("@") }
        let members = element.members + (isLeaf ? [.init(name: "$", value: text)] : [])
        open[open.count - 1].members.append(
            .init(name: element.name, value: element.members.isEmpty ? text : .object(members)))
    }
}
