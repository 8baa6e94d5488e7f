internal import DiscoveryPlatform

/// Tells from the metadata of files whether they have to be read again.
struct ChangeDetector: Sendable {
    enum Verdict {
        case unchanged
        /// The files differ from the last look, and may be half written.
        case changing
        /// The files are as at the last look, which found a change. Two writes in the same moment
        /// leave the same metadata, so only what is read now is sure to be final.
        case settled
    }

    /// Nil before the first look.
    private var stamps: [FileStamp]?
    private var isSettled = false

    var hasLooked: Bool { stamps != nil }

    mutating func look(at paths: [String]) throws(TextFileError) -> Verdict {
        let found = try paths.map { path throws(TextFileError) in try FileStamp(path) }
        defer { (stamps, isSettled) = (found, found == stamps) }
        if found != stamps { return .changing }
        return isSettled ? .unchanged : .settled
    }
}
