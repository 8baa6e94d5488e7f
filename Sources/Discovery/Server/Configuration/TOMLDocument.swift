internal import CDiscoveryTOML

/// A parsed TOML text, as deep as settings go: keys at the top, and the keys of tables.
struct TOMLDocument {
    struct Member {
        let key: String
        let value: SettingValue
        /// Empty unless this is a table at the top.
        let members: [Member]
    }

    struct SyntaxError: Error {
        let message: String
        /// Counted from 1; 0 if the error has no place in the text.
        let line: Int
        let column: Int
    }

    /// Sorted by key.
    let members: [Member]

    init(_ text: String) throws(SyntaxError) {
        let document = unsafe ctoml_parse(text, text.utf8.count)
        defer { unsafe ctoml_free(document) }
        let error = unsafe ctoml_error_of(document)
        guard unsafe error.message.count == 0 else {
            throw unsafe SyntaxError(
                message: String(error.message), line: Int(error.line), column: Int(error.column))
        }
        var index = 0
        members = unsafe Self.member(at: &index, of: document).members
    }

    /// Leaves `index` behind the value and its children.
    private static func member(at index: inout Int, of document: OpaquePointer) -> Member {
        let parsed = unsafe ctoml_value_at(document, index)
        index += 1
        let children = unsafe (0..<parsed.children).map { _ in
            unsafe member(at: &index, of: document)
        }
        let value = unsafe SettingValue(parsed, items: children.map(\.value))
        return unsafe Member(
            key: String(parsed.key), value: value, members: value == .table ? children : [])
    }
}

extension SettingValue {
    fileprivate init(_ parsed: ctoml_value, items: [SettingValue]) {
        switch unsafe parsed.kind {
        case .table: self = .table
        case .array: self = .list(items)
        case .string: self = unsafe .string(String(parsed.string))
        case .integer: self = unsafe .integer(Int(parsed.integer))
        case .boolean: self = unsafe .boolean(parsed.integer != 0)
        case .date:
            let day = unsafe CalendarDay("\(parsed.year)-\(parsed.month)-\(parsed.day)")
            self = day.map { .day($0) } ?? .other("date")
        case .float: self = .other("floating-point number")
        case .time: self = .other("time")
        case .date_time: self = .other("date-time")
        }
    }
}

extension String {
    fileprivate init(_ text: ctoml_text) {
        unsafe self.init(
            decoding: UnsafeRawBufferPointer(start: text.start, count: text.count), as: UTF8.self)
    }
}
