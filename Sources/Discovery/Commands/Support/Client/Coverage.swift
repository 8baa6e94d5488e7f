/// Whether a node has given all of a list. A command that claims absence or completeness prints
/// what it has seen, and then calls `require`.
enum Coverage: Comparable {
    case whole
    /// An ACL or a limit has left items out.
    case cut

    /// `isTruncated`: the member `truncated` of a response.
    init(isTruncated: Bool) { self = isTruncated ? .cut : .whole }

    /// Throws "could not tell" for a cut list. `items`: a plural, such as "drains".
    func require(_ items: String) throws(CommandFailure) {
        if self == .whole { return }
        throw .inconclusive("could not tell: an ACL or a limit has cut the list of \(items)")
    }
}
