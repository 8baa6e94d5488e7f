extension UInt8 {
    /// Changes only ASCII letters.
    @inlinable package var lowercased: UInt8 { self &- 0x41 < 26 ? self | 0x20 : self }
}

extension Sequence<UInt8> {
    /// With ASCII letters in lower case.
    @inlinable package var lowercased: [UInt8] { map { $0.lowercased } }
}
