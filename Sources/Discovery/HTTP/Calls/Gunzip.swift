internal import CZlib

extension CallReply {
    /// The body without its gzip encoding, if it has one. Nil if that is broken, or would make more
    /// than `bytesMax` bytes.
    package func decodedBody(bytesMax: Int) -> [UInt8]? {
        guard header("Content-Encoding") == "gzip" else { return body }
        // The last four bytes of a member have its length.
        let length = body.suffix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard length <= bytesMax, body.count <= bytesMax else { return nil }
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { unsafe stream.deallocate() }
        unsafe stream.initialize(to: z_stream())
        guard unsafe discovery_gunzip_init(stream) == Z_OK else { return nil }
        defer { unsafe inflateEnd(stream) }
        var status = Z_OK
        let decoded = unsafe [UInt8](unsafeUninitializedCapacity: length + 1) { buffer, count in
            unsafe body.withUnsafeBufferPointer { input in
                unsafe stream.pointee.next_in = input.baseAddress
                unsafe stream.pointee.avail_in = UInt32(input.count)
                unsafe stream.pointee.next_out = buffer.baseAddress
                unsafe stream.pointee.avail_out = UInt32(length)
                status = unsafe inflate(stream, Z_FINISH)
            }
            count = length - Int(unsafe stream.pointee.avail_out)
        }
        return unsafe status == Z_STREAM_END && stream.pointee.avail_in == 0 ? decoded : nil
    }
}
