import CDiscoveryNghttp2

/// A frame of HTTP/2, written by hand so that it can be wrong.
package struct Frame {
    package enum Kind: UInt8 {
        case data, headers, priority, reset, settings, ping = 6, goAway, windowUpdate, continuation
    }

    package static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    package static let (endsStream, endsHeaders): (UInt8, UInt8) = (1, 4)

    package let kind: Kind?
    package let flags: UInt8
    package let stream: Int
    package let payload: [UInt8]

    package init(_ kind: Kind?, flags: UInt8 = 0, on stream: Int = 0, _ payload: [UInt8] = []) {
        (self.kind, self.flags, self.stream, self.payload) = (kind, flags, stream, payload)
    }

    /// The fields are literals, each shorter than 127 bytes.
    package init(_ fields: [(String, String)], on stream: Int, flags: UInt8 = endsHeaders) {
        let texts = fields.map { name, value in
            [0, UInt8(name.utf8.count)] + name.utf8 + [UInt8(value.utf8.count)] + value.utf8
        }
        self.init(.headers, flags: flags, on: stream, texts.flatMap(\.self))
    }

    package static func word(_ number: Int) -> [UInt8] {
        [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
    }

    package static func number(_ bytes: some Sequence<UInt8>) -> Int {
        bytes.reduce(0) { $0 << 8 | Int($1) }
    }

    package var bytes: [UInt8] {
        Self.word(payload.count)[1...] + [kind?.rawValue ?? 99, flags] + Self.word(stream) + payload
    }
}

/// A blocking client of gRPC streams.
@safe package final class HTTP2Client {
    package enum Event: Equatable {
        case message([UInt8])
        case status(Int, String)
        case reset(Int)
        /// With the reason of GOAWAY, if there was one.
        case closed(String)
    }

    package let socket: TestSocket
    private var inflater: OpaquePointer?
    private var lastStream = -1
    private var data: [Int: [UInt8]] = [:]
    private var events: [Int: [Event]] = [:]
    private var reason = ""

    /// `window`: what the server may send on a stream before `allow`.
    package init(_ socket: TestSocket, window: Int = 1 << 30) {
        self.socket = socket
        unsafe nghttp2_hd_inflate_new(&inflater)
        socket.send(
            Frame.preface + Frame(.settings, [0, 4] + Frame.word(window)).bytes
                + Frame(.windowUpdate, Frame.word(1 << 30)).bytes)
    }

    deinit { unsafe nghttp2_hd_inflate_del(inflater) }

    package static func head(_ path: String) -> [(String, String)] {
        [
            (":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "node"),
            ("content-type", "application/grpc"),
        ]
    }

    package func open(_ fields: [(String, String)]) -> Int {
        lastStream += 2
        socket.send(Frame(fields, on: lastStream).bytes)
        return lastStream
    }

    package func send(_ message: [UInt8], on stream: Int) {
        send(data: [0] + Frame.word(message.count) + message, on: stream)
    }

    /// Flow control is left out: the server opens its window as it reads.
    package func send(data: [UInt8], on stream: Int) {
        for start in stride(from: 0, to: data.count, by: 16_384) {
            socket.send(Frame(.data, on: stream, Array(data[start...].prefix(16_384))).bytes)
        }
    }

    package func allow(_ count: Int, on stream: Int) {
        socket.send(Frame(.windowUpdate, on: stream, Frame.word(count)).bytes)
    }

    /// Nil if nothing comes in time.
    package func next(on stream: Int, within milliseconds: Int32 = TestSocket.waitMilliseconds)
        -> Event?
    {
        while events[stream, default: []].isEmpty {
            let count = Frame.number(socket.pending.prefix(3)) + 9
            if socket.pending.count >= count {
                let bytes = Array(socket.pending[..<count])
                socket.pending.removeFirst(count)
                take(
                    Frame(
                        Frame.Kind(rawValue: bytes[3]), flags: bytes[4],
                        on: Frame.number(bytes[5..<9]), Array(bytes[9...])))
            } else if !socket.isReadable(within: milliseconds) {
                return nil
            } else if let more = socket.receiveSome() {
                socket.pending += more
            } else {
                return .closed(reason)
            }
        }
        return events[stream]?.removeFirst()
    }

    private func take(_ frame: Frame) {
        switch frame.kind {
        case .data:
            var bytes = data[frame.stream, default: []] + frame.payload
            while case let end = 5 + Frame.number(bytes.prefix(5).dropFirst()), end <= bytes.count {
                events[frame.stream, default: []].append(.message(Array(bytes[5..<end])))
                bytes.removeFirst(end)
            }
            data[frame.stream] = bytes
        case .headers:
            let fields = inflate(frame.payload)
            guard let status = fields["grpc-status"].flatMap({ Int($0) }) else { return }
            events[frame.stream, default: []].append(.status(status, fields["grpc-message"] ?? ""))
        case .reset: events[frame.stream, default: []].append(.reset(Frame.number(frame.payload)))
        case .goAway: reason = String(decoding: frame.payload.dropFirst(8), as: UTF8.self)
        default: break
        }
    }

    private func inflate(_ block: [UInt8]) -> [String: String] {
        var (rest, fields) = (block, [String: String]())
        while true {
            var (pair, flags) = (unsafe nghttp2_nv(), Int32(0))
            let count = unsafe rest.withUnsafeBufferPointer { bytes in
                let count = unsafe nghttp2_hd_inflate_hd2(
                    inflater, &pair, &flags, bytes.baseAddress, bytes.count, 1)
                if flags & Int32(NGHTTP2_HD_INFLATE_EMIT.rawValue) != 0 {
                    let name = unsafe UnsafeBufferPointer(start: pair.name, count: pair.namelen)
                    let value = unsafe UnsafeBufferPointer(start: pair.value, count: pair.valuelen)
                    unsafe fields[String(decoding: name, as: UTF8.self)] = String(
                        decoding: value, as: UTF8.self)
                }
                return count
            }
            precondition(count >= 0, "the fields are malformed")
            rest.removeFirst(count)
            if flags & Int32(NGHTTP2_HD_INFLATE_FINAL.rawValue) != 0 { break }
        }
        unsafe nghttp2_hd_inflate_end_headers(inflater)
        return fields
    }
}
