/// The type of a declared property: a value that one word gives, or an optional or an array of it.
package protocol ParameterValue: Sendable {
    /// The value of a parameter that is left out and has no default. Nil makes it required.
    static var absent: Self? { get }
    static var isRepeating: Bool { get }
    /// All valid words, or none if they cannot be listed.
    static var choices: [String] { get }
    /// What an error about an invalid word says of valid words. May be empty.
    static var form: String { get }

    /// Replaces or extends `value` by one word. Returns false if the word is invalid.
    static func read(_ word: String, into value: inout Self?) -> Bool

    /// How the help shows this value as a default. An empty text is not shown.
    var defaultValueDescription: String { get }
}

extension ParameterValue {
    package static var absent: Self? { nil }
    package static var isRepeating: Bool { false }
    package static var form: String { "" }
}

/// A value that one word of the command line gives.
package protocol ExpressibleByArgument: ParameterValue {
    init?(argument: String)
}

extension ExpressibleByArgument {
    package static var choices: [String] { [] }
    package var defaultValueDescription: String { "\(self)" }

    package static func read(_ word: String, into value: inout Self?) -> Bool {
        value = Self(argument: word)
        return value != nil
    }
}

extension ExpressibleByArgument where Self: LosslessStringConvertible {
    package init?(argument: String) { self.init(argument) }
}

extension ExpressibleByArgument where Self: RawRepresentable<String>, Self: CaseIterable {
    package init?(argument: String) { self.init(rawValue: argument) }

    package static var choices: [String] { allCases.map(\.rawValue) }
    package var defaultValueDescription: String { rawValue }
}

extension String: ExpressibleByArgument {}
extension Int: ExpressibleByArgument {}
extension Int32: ExpressibleByArgument {}
extension UInt64: ExpressibleByArgument {}

extension Optional: ParameterValue where Wrapped: ExpressibleByArgument {
    package static var absent: Self? { .some(nil) }
    package static var choices: [String] { Wrapped.choices }
    package static var form: String { Wrapped.form }
    package var defaultValueDescription: String { map(\.defaultValueDescription) ?? "" }

    package static func read(_ word: String, into value: inout Self?) -> Bool {
        guard let wrapped = Wrapped(argument: word) else { return false }
        value = wrapped
        return true
    }
}

extension Array: ParameterValue where Element: ExpressibleByArgument {
    package static var isRepeating: Bool { true }
    package static var choices: [String] { Element.choices }

    package var defaultValueDescription: String {
        map(\.defaultValueDescription).joined(separator: ", ")
    }

    package static func read(_ word: String, into value: inout Self?) -> Bool {
        guard let element = Element(argument: word) else { return false }
        if value == nil { value = [] }
        value?.append(element)
        return true
    }
}
