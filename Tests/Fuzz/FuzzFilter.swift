internal import DiscoveryFilter

/// Reads the text as a filter, and as a regular expression. Beyond not trapping, a filter must
/// give the opposite of its negation.
func fuzzFilter(_ text: String) {
    // LeakSanitizer cannot follow the tagged pointers of a global indirect enum.
    let type = FilterType.record([
        "Name": .text, "Port": .integer, "Tags": .list(.text), "Meta": .map(.text),
        "Checks": .list(.record(["Up": .boolean, "Tags": .list(.text)])),
    ])
    let tags = FilterValue.list([.text("a"), .text("É\n\u{212A}"), .null])
    let value = FilterValue.record([
        "Name": .text(String(text.suffix(64))), "Port": .integer(80), "Tags": tags,
        "Meta": .map(["a": .text("b"), "": .null]),
        "Checks": .list([.record(["Up": .boolean(true), "Tags": tags]), .null]),
    ])
    for source in [text, "Name matches `\(text)`"] {
        guard case .success(let filter) = Result(catching: { try Filter(source, for: type) }) else {
            continue
        }
        _ = filter.matches(.null)
        let result = filter.matches(value)
        if case .success(let not) = Result(catching: { try Filter("not (\(source))", for: type) }) {
            precondition(not.matches(value) != result, "a filter agrees with its negation")
        }
    }
}
