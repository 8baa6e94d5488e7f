/// A keyed 32-bit hash of bytes, not a cryptographic one. The seed is drawn once per process, so
/// that clients cannot choose names that collide. With a fixed seed the simulator is repeatable,
/// which it would not be with the standard library's hash.
package struct ByteHash {
    private let seed: UInt64

    init(seed: UInt64) { self.seed = seed }

    func callAsFunction(_ bytes: Span<UInt8>) -> UInt32 {
        UInt32(truncatingIfNeeded: wide(bytes))
    }

    /// The hash that is the same on every node, because nodes compare the digests made with it. The
    /// seed is public, so a client can make two of its own contents collide. Then
    /// nodes and consumers do not notice the change.
    package static let common = ByteHash(seed: 0x51_7CC1_B727_220A)

    package func wide(_ bytes: Span<UInt8>) -> UInt64 {
        var state = seed ^ (UInt64(truncatingIfNeeded: bytes.count) &* 0x9E37_79B9_7F4A_7C15)
        var index = 0
        while index &+ 8 <= bytes.count {
            // With the bounds checked once, the compiler reads all eight bytes at once.
            let eight = bytes.extracting(index..<index &+ 8)
            var word: UInt64 = 0
            for offset in 0..<8 { word |= UInt64(eight[offset]) &<< UInt64(offset &* 8) }
            state = ByteHash.mix(state ^ word)
            index &+= 8
        }
        var tail: UInt64 = 0
        while index < bytes.count {
            tail = tail &<< 8 | UInt64(bytes[index])
            index &+= 1
        }
        return ByteHash.mix(state ^ tail ^ 0xD6E8_FEB8_6659_FD93)
    }

    /// One hash of two values, whose order matters.
    package static func join(_ first: UInt64, _ second: UInt64) -> UInt64 {
        mix(mix(first) &+ second &* 0x9E37_79B9_7F4A_7C15)
    }

    /// Multiplies to 128 bits and folds them, so that each input bit affects each output bit.
    static func mix(_ value: UInt64) -> UInt64 {
        let product = (value ^ 0xA076_1D64_78BD_642F).multipliedFullWidth(by: 0xE703_7ED1_A0B4_28DB)
        return product.high ^ product.low
    }
}
