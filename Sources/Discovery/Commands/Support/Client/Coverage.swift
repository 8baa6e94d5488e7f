/// Whether a node has given all of a list. A command that claims absence or completeness prints
/// what it has seen, and then calls `require`.
enum Coverage: Comparable {
    case whole
    /// An earlier release does not say.
    case unstated
    /// An ACL or a limit has left items out.
    case cut

    /// `isTruncated`: the member `truncated` of a response.
    init(isTruncated: Bool?) { self = isTruncated.map { $0 ? .cut : .whole } ?? .unstated }

    /// Throws "could not tell" for a cut list. An unstated list only gets a warning, because most
    /// are whole, and the command has always succeeded at such a node. `items`: a plural, such as
    /// "drains".
    func require(_ items: String) throws(CommandFailure) {
        switch self {
        case .whole: break
        case .unstated:
            CommandOutput.note(
                "warning: a node before release 1.6 does not say whether an ACL has cut the "
                    + "list of \(items)")
        case .cut:
            throw .inconclusive("could not tell: an ACL or a limit has cut the list of \(items)")
        }
    }
}
