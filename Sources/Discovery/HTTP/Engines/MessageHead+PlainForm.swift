/// Rewrites the few requests that the `FrameGuard` lets pass and evhttp would misread (libevent
/// 2.1.12, http.c).
///
/// | in the request | evhttp would | in the plain form |
/// |---|---|---|
/// | `//path`, or a whole URL | look for a host, and refuse some | the path and the query |
/// | a tab before a header's value | keep the tab, and overlook `chunked` | a space |
/// | an extension of a chunk | refuse the request | nothing |
/// | a trailer | take the trailer for a header | nothing |
extension MessageHead {
    /// Nil if the message is plain already.
    @inline(__always)
    func plainForm(of message: Span<UInt8>) -> [UInt8]? {
        let isPlain =
            target.lowerBound == methodCount && !isChunked
            && message.firstIndex(of: 0x09, in: 0..<count) == nil
        return isPlain ? nil : rewrite(message)
    }

    private func rewrite(_ message: Span<UInt8>) -> [UInt8] {
        var plain = Array(copying: message.extracting(..<methodCount))
        if message[target.lowerBound] != UInt8(ascii: "/") { plain.append(UInt8(ascii: "/")) }
        plain.append(message.extracting(target))
        plain += (isHTTP11 ? " HTTP/1.1\r\n" : " HTTP/1.0\r\n").utf8
        FieldLine.forEach(in: message.extracting(..<count)) { name, value in
            plain.append(message.extracting(name))
            plain += ": ".utf8
            plain.append(message.extracting(value))
            plain += "\r\n".utf8
        }
        plain += "\r\n".utf8
        guard isChunked else {
            plain.append(message.extracting(count...))
            return plain
        }
        for data in Chunks.data(in: message, from: count) {
            plain += "\(String(data.count, radix: 16))\r\n".utf8
            plain.append(message.extracting(data))
            plain += "\r\n".utf8
        }
        return plain + "0\r\n\r\n".utf8
    }
}
