/// A mirror registers its copy of a provider under a hostname of its own. A write of the mirror can
/// therefore never replace or remove the provider's own registration, whichever node takes it.
package enum MirroredCopy {
    package static let suffix = "~mirror"
    fileprivate static let suffixBytes = Array(suffix.utf8)
}

extension InstanceKey {
    package var isOfCopy: Bool {
        packed[hostname.range].suffix(MirroredCopy.suffixBytes.count)
            .elementsEqual(MirroredCopy.suffixBytes)
    }

    /// The hostname without the suffix of a mirrored copy.
    package var originalHostname: ArraySlice<UInt8> {
        packed[hostname.range].dropLast(isOfCopy ? MirroredCopy.suffixBytes.count : 0)
    }
}
