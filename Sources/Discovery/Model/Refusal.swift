package enum Refusal: Sendable, CaseIterable {
    /// The request cannot be right.
    case invalid
    /// The caller may not ask for this.
    case forbidden
    /// The node started a moment ago and serves no reads yet.
    case notReady
    /// A limit is reached.
    case overloaded
    /// The node is about to stop, and holds no more queries.
    case stopping
}
