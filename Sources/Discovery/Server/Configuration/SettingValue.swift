internal import FoundationEssentials

/// A value from a file, a flag or the environment, before it is checked.
enum SettingValue: Sendable, Equatable, CustomStringConvertible {
    case string(String)
    case integer(Int)
    case boolean(Bool)
    case list([SettingValue])
    /// A table inside of a table. Accepted only for keys that are ignored.
    case table
    case day(CalendarDay)
    /// A number with a fraction, or a time. No setting has such a value.
    case other(String)

    /// Errors quote the value that was found. Longer ones are cut.
    static let descriptionCharactersMax = 80

    /// The value as TOML would spell it, cut if it is long.
    var description: String {
        let text =
            switch self {
            case .string(let text): Self.quoted(text)
            case .integer(let number): "\(number)"
            case .boolean(let flag): "\(flag)"
            case .list(let items): "[" + items.map(\.description).joined(separator: ", ") + "]"
            case .day(let day): day.description
            case .table: "a table"
            case .other(let kind): "a \(kind)"
            }
        guard text.count > Self.descriptionCharactersMax else { return text }
        return text.prefix(Self.descriptionCharactersMax) + "..."
    }

    /// The text as a string of TOML, which has the escapes of JSON and also forbids a raw DEL.
    static func quoted(_ text: String) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        do {
            return String(decoding: try encoder.encode(text), as: UTF8.self)
                .replacing("\u{7F}", with: "\\u007f")
        } catch {
            preconditionFailure("every string has a form in JSON")
        }
    }
}
