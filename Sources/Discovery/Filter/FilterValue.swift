/// The data that a filter is applied to.
package enum FilterValue {
    case text(String)
    case integer(Int64)
    case boolean(Bool)
    case list([FilterValue])
    /// Keys that the data chooses. A missing key equals, contains and matches nothing.
    case map([String: FilterValue])
    /// Fields that the type names. A missing field is `null`.
    case record([String: FilterValue])
    /// A record or a map that is read only as far as the filter looks into it.
    case unread(any UnreadObject)
    /// The zero value of any type.
    case null
}

/// Must remember what it has read, because the limit on a filter's work counts a look as one step.
package protocol UnreadObject: AnyObject {
    /// `null` for a missing field.
    func field(_ name: String) -> FilterValue
    var members: [String: FilterValue] { get }
}

/// The shape of the data, against which a filter is checked once.
package indirect enum FilterType: Sendable {
    case text
    case integer
    case boolean
    case list(FilterType)
    case map(FilterType)
    case record([String: FilterType])
}

/// A value read as the type that the filter was checked for. Any other value reads as zero.
extension FilterValue {
    var text: String { if case .text(let text) = self { text } else { "" } }
    var integer: Int64 { if case .integer(let integer) = self { integer } else { 0 } }
    var boolean: Bool { if case .boolean(let boolean) = self { boolean } else { false } }
    var elements: [FilterValue] { if case .list(let elements) = self { elements } else { [] } }

    package var members: [String: FilterValue] {
        switch self {
        case .map(let members), .record(let members): members
        case .unread(let object): object.members
        default: [:]
        }
    }

    func field(_ name: String) -> FilterValue {
        if case .unread(let object) = self { object.field(name) } else { members[name] ?? .null }
    }
}
