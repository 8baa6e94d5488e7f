/// Which of the copies under a mirror's name are of its own source.
struct SourceURL: Sendable {
    /// Without credentials.
    let text: String
    /// Whether an operator has named the source. Mirrors of different sources may have the same
    /// default name.
    let isNamed: Bool

    /// A copy that a mirror of 2.0 has written names no URL.
    func owns(copyOf url: String?) -> Bool { isNamed || url ?? text == text }
}
