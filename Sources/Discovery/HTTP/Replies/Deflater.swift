internal import CDiscoveryZlib

/// Compresses pieces of bodies, each by itself, so that any sequence of them is one deflate stream.
///
/// AsyncHTTPClient gives a response up as soon as the bytes that have arrived expand more than 25
/// times, and lists with equal metadata do. So input is taken only in amounts that the output so
/// far has paid for, and empty blocks pay where that is too little.
@safe final class Deflater {
    static let expansionMax = 24
    /// Each step ends a block, which costs some bytes.
    private static let stepBytesMin = 4_096

    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)

    init() {
        unsafe stream.initialize(to: z_stream())
        let status = unsafe discovery_deflate_init(stream)
        precondition(status == Z_OK, "out of memory")
    }

    deinit {
        unsafe deflateEnd(stream)
        unsafe stream.deallocate()
    }

    /// A block that is not the last and holds at most 65,535 bytes as they are.
    static func storedBlock(_ bytes: [UInt8]) -> [UInt8] {
        let (low, high) = (UInt8(bytes.count & 0xFF), UInt8(bytes.count >> 8))
        return [0, low, high, ~low, ~high] + bytes
    }

    /// Blocks that refer to nothing before them, and end at a byte.
    func blocks(of bytes: [UInt8]) -> [UInt8] {
        unsafe deflateReset(stream)
        var (out, taken) = ([UInt8](), 0)
        while taken < bytes.count {
            let least = min(taken + Self.stepBytesMin, bytes.count)
            while out.count * Self.expansionMax < least { out += Self.storedBlock([]) }
            let end = min(out.count * Self.expansionMax, bytes.count)
            append(bytes[taken..<end], to: &out)
            taken = end
        }
        return out
    }

    private func append(_ bytes: ArraySlice<UInt8>, to out: inout [UInt8]) {
        // The bound is for a stream that ends; a flush adds an empty block instead.
        let room = Int(unsafe deflateBound(stream, UInt(bytes.count))) + 16
        out += unsafe [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
            unsafe bytes.withUnsafeBufferPointer { input in
                unsafe (stream.pointee.next_in, stream.pointee.avail_in) = (
                    input.baseAddress, UInt32(input.count)
                )
                unsafe (stream.pointee.next_out, stream.pointee.avail_out) = (
                    buffer.baseAddress, UInt32(room)
                )
                let status = unsafe deflate(stream, Z_SYNC_FLUSH)
                precondition(
                    unsafe status == Z_OK && stream.pointee.avail_out > 0, "deflate failed")
            }
            count = room - Int(unsafe stream.pointee.avail_out)
        }
    }
}

/// The CRC-32 of a piece, from which that of any row of pieces follows.
struct Checksum {
    private let value: UInt
    /// What the length of the piece does to the checksum of the bytes before it.
    private let shift: UInt

    init(of bytes: [UInt8]) {
        (value, shift) = (unsafe crc32_z(0, bytes, bytes.count), crc32_combine_gen(bytes.count))
    }

    /// The checksum of some bytes and the piece, if these bytes alone have `first`.
    func following(_ first: UInt32) -> UInt32 {
        UInt32(crc32_combine_op(UInt(first), value, shift))
    }
}
