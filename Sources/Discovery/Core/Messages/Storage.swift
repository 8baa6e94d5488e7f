/// How far a write is from outlasting a crash of its node.
enum Storage {
    /// The write has a lease, or the node has no store.
    case needless
    case awaited
    case reached
    /// The disk fails or is too slow. The write succeeds all the same, so no service is cut off.
    case failed

    static let waitMax = 2 * TimeSpan.second
}
