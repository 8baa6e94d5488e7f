/// A mirror registers its copy of a provider under a hostname of its own, `HOSTNAME~mirror.SOURCE`.
/// A write of the mirror can therefore never replace or remove the provider's own registration,
/// whichever node takes it, nor the copy of another source.
package enum MirroredCopy {
    fileprivate static let marker = Array("~mirror.".utf8)
    /// Follows the ID of a copy whose provider would not register an ID that is listed.
    package static let idSuffix = "-copy"

    /// `source` has no tilde.
    package static func suffix(for source: String) -> String {
        String(decoding: marker, as: UTF8.self) + source
    }
}

extension InstanceKey {
    package var isOfCopy: Bool { originalHostname.count < hostname.range.count }

    /// The hostname without the suffix of a mirrored copy.
    package var originalHostname: ArraySlice<UInt8> {
        let whole = packed[hostname.range]
        guard let end = whole.lastIndex(of: MirroredCopy.marker[0]),
            whole[end...].starts(with: MirroredCopy.marker)
        else { return whole }
        return whole[..<end]
    }
}
