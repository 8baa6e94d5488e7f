/// An expression in the language of Consul's `?filter=`, checked against a type.
///
/// The language is the union of go-bexpr 0.1.2, which Consul has, and 0.1.16. The time of `matches`
/// is at most the size of the filter times the size of the value.
package struct Filter: Hashable, Sendable {
    package static let bytesMax = 4_096
    /// Comparisons, `any` and `all` together.
    package static let termsMax = 128
    /// Parentheses and braces within one another; also the groups of a regular expression.
    package static let depthMax = 32
    /// The compiled size of all regular expressions of a filter together. A repetition counts as if
    /// it were written out, so `a{10}` counts as ten characters.
    package static let instructionsMax = 512

    package let text: String
    private let expression: Expression

    /// Roughly its memory: several times the text, and the compiled regular expressions.
    package let byteCount: Int

    /// The empty text matches everything, as in Consul.
    package init(_ text: String, for type: FilterType) throws(FilterError) {
        guard text.utf8.count <= Filter.bytesMax else {
            throw FilterError(
                at: Filter.bytesMax, "a filter may have at most \(Filter.bytesMax) bytes")
        }
        self.text = text
        var parser = FilterParser(text, for: type)
        expression = text.isEmpty ? .and([]) : try parser.filter()
        byteCount = 16 * text.utf8.count + parser.checker.patternBytes
    }

    package func matches(_ value: FilterValue) -> Bool {
        var steps = 0
        return matches(value, steps: &steps)
    }

    /// `steps` grows by the work done, so that a caller can bound its sum without a clock. The
    /// result means nothing if that has passed `stepsMax`.
    package func matches(_ value: FilterValue, steps: inout Int, stepsMax: Int = .max) -> Bool {
        var evaluator = Evaluator(value)
        evaluator.stepsMax = stepsMax - steps
        defer { steps += evaluator.steps }
        return evaluator.holds(expression)
    }

    /// Filters compare bytes, so texts that are only canonically equivalent are different filters.
    package static func == (left: Filter, right: Filter) -> Bool {
        left.text.utf8.elementsEqual(right.text.utf8)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(text) }
}

/// Why a text is no filter.
package struct FilterError: Error, Equatable {
    package let message: String

    /// `offset` counts from 0, the message from 1.
    init(at offset: Int, _ sentence: String) { message = "at byte \(offset + 1): \(sentence)" }

    /// A caller's bytes for a message: quoted, short and without control characters.
    static func shown(_ bytes: some Collection<UInt8>) -> String {
        let start = bytes.prefix(40).map { $0 < 0x20 || $0 == 0x7F ? UInt8(ascii: "?") : $0 }
        return "\"\(String(decoding: start, as: UTF8.self))\(bytes.count > 40 ? "..." : "")\""
    }
}
