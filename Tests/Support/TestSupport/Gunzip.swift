internal import CDiscoveryZlib

/// Reads one gzip member as a client does.
package struct Gunzip {
    package private(set) var bytes: [UInt8] = []
    /// The most that any beginning of the input has expanded.
    package private(set) var expansionMax = 0.0

    /// Throws unless checksum and length are right, and nothing follows the member.
    package init(_ input: [UInt8]) throws {
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        unsafe stream.initialize(to: z_stream())
        defer {
            unsafe inflateEnd(stream)
            unsafe stream.deallocate()
        }
        var status = unsafe inflateInit2_(
            stream, 16 + 15, zlibVersion(), Int32(MemoryLayout<z_stream>.size))
        var (read, out) = (0, [UInt8](repeating: 0, count: 65_536))
        while status == Z_OK, read < input.count {
            let piece = Array(input[read..<min(read + 16, input.count)])
            let count = unsafe out.withUnsafeMutableBufferPointer { out in
                unsafe piece.withUnsafeBufferPointer { piece in
                    unsafe (stream.pointee.next_in, stream.pointee.avail_in) = (
                        piece.baseAddress, UInt32(piece.count)
                    )
                    unsafe (stream.pointee.next_out, stream.pointee.avail_out) = (
                        out.baseAddress, UInt32(out.count)
                    )
                    status = unsafe inflate(stream, Z_NO_FLUSH)
                    return unsafe out.count - Int(stream.pointee.avail_out)
                }
            }
            read += piece.count - Int(unsafe stream.pointee.avail_in)
            bytes += out[..<count]
            expansionMax = max(expansionMax, Double(bytes.count) / Double(read))
        }
        guard status == Z_STREAM_END, read == input.count else {
            throw Failure(
                "no whole gzip member: status \(status) after \(read) of \(input.count) bytes")
        }
    }
}
