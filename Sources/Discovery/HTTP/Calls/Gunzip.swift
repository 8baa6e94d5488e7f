internal import CDiscoveryZlib

extension CallReply {
    /// The body without its gzip encoding, if it has one. Nil if that is broken, or would make more
    /// than `bytesMax` bytes.
    package func decodedBody(bytesMax: Int) -> [UInt8]? {
        isGzipped ? Self.gunzip(body, bytesMax: bytesMax) : body
    }

    package var isGzipped: Bool {
        let coding = header("Content-Encoding")?.lowercased()
        return coding == "gzip" || coding == "x-gzip"
    }

    private static let pieceBytes = 64 * 1024

    /// `input`: any number of members, one behind the other (RFC 1952 2.2).
    package static func gunzip(_ input: [UInt8], bytesMax: Int) -> [UInt8]? {
        guard input.count <= bytesMax else { return nil }
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { unsafe stream.deallocate() }
        unsafe stream.initialize(to: z_stream())
        guard unsafe discovery_gunzip_init(stream) == Z_OK else { return nil }
        defer { unsafe inflateEnd(stream) }
        var (decoded, piece) = ([UInt8](), [UInt8](repeating: 0, count: pieceBytes))
        // The last four bytes of a member have its length, and most bodies are one member.
        let length = input.suffix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        if length <= bytesMax { decoded.reserveCapacity(length) }
        var (unread, status) = (input.count, Z_OK)
        while status == Z_OK {
            unsafe input.withUnsafeBufferPointer { input in
                unsafe piece.withUnsafeMutableBufferPointer { output in
                    unsafe stream.pointee.next_in = input.baseAddress?.advanced(
                        by: input.count - unread)
                    unsafe stream.pointee.avail_in = UInt32(unread)
                    unsafe stream.pointee.next_out = output.baseAddress
                    unsafe stream.pointee.avail_out = UInt32(output.count)
                    status = unsafe inflate(stream, Z_NO_FLUSH)
                }
            }
            unread = Int(unsafe stream.pointee.avail_in)
            let count = pieceBytes - Int(unsafe stream.pointee.avail_out)
            guard decoded.count + count <= bytesMax else { return nil }
            decoded += piece[..<count]
            if status == Z_STREAM_END, unread > 0 { status = unsafe inflateReset(stream) }
        }
        return status == Z_STREAM_END ? decoded : nil
    }
}
