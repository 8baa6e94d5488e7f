internal import CDiscoveryNghttp2

/// A field of a head or of trailers. The name is in lower case.
typealias HTTP2Field = (name: String, value: String)

/// The user of an `HTTP2Session`. Called from within `read` and `output`, and may call neither.
protocol HTTP2Delegate: AnyObject {
    func received(fields: [HTTP2Field], on id: Int32)
    func received(data: Span<UInt8>, on id: Int32)
    /// The other side sends no more on the stream.
    func receivedEnd(on id: Int32)
    /// Both sides are done with the stream, or one has reset it.
    func closed(_ id: Int32)
    /// Asked while the other side has room for data on the stream: for a frame's length, for its
    /// bytes, and whether another follows. So it gives the same output until that is empty.
    func body(of id: Int32) -> HTTP2Session.Body
}

/// One side of an HTTP/2 connection, by libnghttp2: bytes in, bytes out, and no socket. The library
/// keeps flow control and HPACK, and ends floods of resets, pings and CONTINUATION frames. Loop
/// thread only.
@safe final class HTTP2Session {
    enum Role {
        case client
        case server(streamsMax: Int)
    }

    enum Body {
        /// The session removes what it sends.
        case bytes(UnsentOutput)
        /// Nothing until `resume`.
        case pause
        case end(trailers: [HTTP2Field])
    }

    /// Why the connection cannot go on.
    enum Failure: Error { case malformed, flood, headTooLarge }

    /// The decoded fields of one `read`. HPACK can make kilobytes out of one byte.
    static let fieldBytesMax = 1 << 20
    /// What RFC 9113, 6.5.2 counts for each field.
    private static let overhead = 32
    /// A ping and its response take as long as so many bytes of a request.
    private static let frameWork = 128
    /// `output` stops after so many bytes.
    private static let outputBytesMax = 64 * 1024

    /// Must outlive every call of `read` and `output`.
    unowned var delegate: (any HTTP2Delegate)?
    private var session: OpaquePointer?
    private let headBytesMax: Int
    private var fields: [HTTP2Field] = []
    private var headByteCount = 0
    /// The work that the present `read` has made so far.
    private var work = 0
    private var failure: Failure?
    /// The bytes that the present `output` has collected.
    private var written: [UInt8] = []

    init(_ role: Role, headBytesMax: Int) {
        self.headBytesMax = headBytesMax
        var (callbacks, options): (OpaquePointer?, OpaquePointer?) = (nil, nil)
        let codes = unsafe (nghttp2_session_callbacks_new(&callbacks), nghttp2_option_new(&options))
        precondition(codes == (0, 0), "out of memory")
        defer {
            unsafe nghttp2_session_callbacks_del(callbacks)
            unsafe nghttp2_option_del(options)
        }
        unsafe Self.setReadCallbacks(callbacks)
        unsafe Self.setWriteCallbacks(callbacks)
        unsafe nghttp2_option_set_no_closed_streams(options, 1)
        // Passing `self` unretained is safe: `deinit` frees the session, without a callback.
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        var settings = [(NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, headBytesMax)]
        let code: Int32
        switch role {
        case .client:
            code = unsafe nghttp2_session_client_new2(&session, callbacks, context, options)
            settings.append((NGHTTP2_SETTINGS_ENABLE_PUSH, 0))
        case .server(let streamsMax):
            code = unsafe nghttp2_session_server_new2(&session, callbacks, context, options)
            settings.append((NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, streamsMax))
            // A client could keep the library busy with a tree of priorities.
            settings.append((NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1))
        }
        precondition(code == 0, "out of memory")
        let entries = settings.map {
            nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: UInt32(clamping: $1))
        }
        unsafe nghttp2_submit_settings(session, 0, entries, entries.count)
    }

    deinit { unsafe nghttp2_session_del(session) }

    /// Takes bytes of the other side. Returns the work that they have made, in bytes.
    func read(_ bytes: Span<UInt8>) throws(Failure) -> Int {
        work = 0
        let code = unsafe bytes.withUnsafeBufferPointer {
            unsafe nghttp2_session_mem_recv(session, $0.baseAddress, $0.count)
        }
        if code >= 0 { return work }
        throw failure ?? (code == NGHTTP2_ERR_BAD_CLIENT_MAGIC.rawValue ? .malformed : .flood)
    }

    /// The next bytes for the other side. There may be more; see `hasOutput`.
    func output() -> [UInt8] {
        while written.count < Self.outputBytesMax {
            var start: UnsafePointer<UInt8>?
            let count = unsafe nghttp2_session_mem_send(session, &start)
            if count <= 0 { break }
            unsafe written += UnsafeBufferPointer(start: start, count: count)
        }
        return exchange(&written, with: [])
    }

    var hasOutput: Bool { unsafe nghttp2_session_want_write(session) != 0 }

    /// Whether GOAWAY has ended the connection, and all is sent.
    var isOver: Bool { unsafe nghttp2_session_want_read(session) == 0 && !hasOutput }

    // MARK: Sending

    /// Opens a stream, whose body comes from the delegate.
    func request(_ fields: [HTTP2Field]) {
        var provider = unsafe Self.provider
        _ = unsafe Self.withPairs(fields) {
            unsafe nghttp2_submit_request(session, nil, $0, $0.count, &provider, nil)
        }
    }

    /// Without a body, the fields end the stream.
    func respond(to id: Int32, _ fields: [HTTP2Field], hasBody: Bool) {
        var provider = unsafe Self.provider
        _ = unsafe Self.withPairs(fields) {
            hasBody
                ? unsafe nghttp2_submit_response(session, id, $0, $0.count, &provider)
                : unsafe nghttp2_submit_response(session, id, $0, $0.count, nil)
        }
    }

    /// Ends a `Body.pause`.
    func resume(_ id: Int32) {
        if unsafe nghttp2_session_resume_data(session, id) == 0 { return }
        // The library refuses a second provider while the stream has one, which then goes on.
        var provider = unsafe Self.provider
        let flags = UInt8(NGHTTP2_FLAG_END_STREAM.rawValue)
        unsafe nghttp2_submit_data(session, flags, id, &provider)
    }

    /// Tells the client to send the request again over HTTP/1.1.
    func requireHTTP1(of id: Int32) {
        unsafe nghttp2_submit_rst_stream(session, 0, id, NGHTTP2_HTTP_1_1_REQUIRED.rawValue)
    }

    /// `isFault`: the other side has asked too much. Clients show the reason in their logs.
    func goAway(_ reason: String, isFault: Bool) {
        let code = isFault ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_NO_ERROR
        let last = unsafe nghttp2_session_get_last_proc_stream_id(session)
        let text = Array(reason.utf8)
        unsafe nghttp2_submit_goaway(session, 0, last, code.rawValue, text, text.count)
    }

    /// Lends the fields in the library's form. The library copies them.
    private static func withPairs(_ fields: [HTTP2Field], _ submit: ([nghttp2_nv]) -> Int32)
        -> Int32
    {
        var text = fields.flatMap { Array($0.name.utf8) + $0.value.utf8 }
        return unsafe text.withUnsafeMutableBufferPointer { text in
            var next = text.baseAddress
            let pairs = unsafe fields.map { field in
                let lengths = (name: field.name.utf8.count, value: field.value.utf8.count)
                defer { unsafe next = next?.advanced(by: lengths.name + lengths.value) }
                return unsafe nghttp2_nv(
                    name: next, value: next?.advanced(by: lengths.name), namelen: lengths.name,
                    valuelen: lengths.value, flags: 0)
            }
            return unsafe submit(pairs)
        }
    }

    // MARK: Callbacks

    private static func of(_ context: UnsafeMutableRawPointer?) -> HTTP2Session {
        guard let context = unsafe context else { preconditionFailure("a session without context") }
        return unsafe Unmanaged<HTTP2Session>.fromOpaque(context).takeUnretainedValue()
    }

    private static func setReadCallbacks(_ callbacks: OpaquePointer?) {
        unsafe nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks) { _, _, context in
            unsafe HTTP2Session.of(context).work += HTTP2Session.frameWork
            return 0
        }
        unsafe nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks) { _, _, context in
            let session = unsafe HTTP2Session.of(context)
            (session.fields, session.headByteCount) = ([], 0)
            return 0
        }
        unsafe nghttp2_session_callbacks_set_on_header_callback(callbacks) {
            _, _, name, nameCount, value, valueCount, _, context in
            let name = unsafe UnsafeBufferPointer(start: name, count: nameCount)
            let value = unsafe UnsafeBufferPointer(start: value, count: valueCount)
            let isTaken = unsafe HTTP2Session.of(context).add(
                (String(decoding: name, as: UTF8.self), String(decoding: value, as: UTF8.self)))
            return isTaken ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE.rawValue
        }
        unsafe nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks) {
            _, _, id, start, count, context in
            let bytes = unsafe UnsafeBufferPointer(start: start, count: count)
            unsafe HTTP2Session.of(context).delegate?.received(data: bytes.span, on: id)
            return 0
        }
        unsafe nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks) {
            _, frame, context in
            if let head = unsafe frame?.pointee.hd { unsafe HTTP2Session.of(context).take(head) }
            return 0
        }
        unsafe nghttp2_session_callbacks_set_on_stream_close_callback(callbacks) {
            _, id, _, context in
            unsafe HTTP2Session.of(context).delegate?.closed(id)
            return 0
        }
    }

    private func add(_ field: HTTP2Field) -> Bool {
        let count = field.name.utf8.count + field.value.utf8.count + Self.overhead
        headByteCount += count
        work += count
        fields.append(field)
        if work > Self.fieldBytesMax { failure = .flood }
        if headByteCount > headBytesMax { failure = .headTooLarge }
        return failure == nil
    }

    private func take(_ frame: nghttp2_frame_hd) {
        if frame.type == NGHTTP2_HEADERS.rawValue {
            delegate?.received(fields: exchange(&fields, with: []), on: frame.stream_id)
        }
        if Self.endsStream(frame) { delegate?.receivedEnd(on: frame.stream_id) }
    }

    private static func endsStream(_ frame: nghttp2_frame_hd) -> Bool {
        (frame.type == NGHTTP2_HEADERS.rawValue || frame.type == NGHTTP2_DATA.rawValue)
            && UInt32(frame.flags) & NGHTTP2_FLAG_END_STREAM.rawValue != 0
    }

    private static func setWriteCallbacks(_ callbacks: OpaquePointer?) {
        unsafe nghttp2_session_callbacks_set_send_data_callback(callbacks) {
            _, frame, head, count, _, context in
            let session = unsafe HTTP2Session.of(context)
            unsafe session.written += UnsafeBufferPointer(start: head, count: 9)
            if count > 0, let id = unsafe frame?.pointee.hd.stream_id,
                case .bytes(let body)? = session.delegate?.body(of: id)
            {
                body.moveFirst(count, to: &session.written)
            }
            let isFull = session.written.count >= HTTP2Session.outputBytesMax
            return isFull ? NGHTTP2_ERR_PAUSE.rawValue : 0
        }
        unsafe nghttp2_session_callbacks_set_on_frame_send_callback(callbacks) {
            raw, frame, context in
            guard let head = unsafe frame?.pointee.hd else { return 0 }
            if head.type == NGHTTP2_DATA.rawValue, head.length > 0 {
                unsafe HTTP2Session.of(context).resumeIfDue(head.stream_id)
            }
            // A stream that the server has ended would stay open until the client ends it too.
            guard HTTP2Session.endsStream(head),
                unsafe nghttp2_session_check_server_session(raw) != 0,
                unsafe nghttp2_session_get_stream_remote_close(raw, head.stream_id) == 0
            else { return 0 }
            return unsafe nghttp2_submit_rst_stream(raw, 0, head.stream_id, 0)
        }
    }

    private func resumeIfDue(_ id: Int32) {
        switch delegate?.body(of: id) ?? .pause {
        case .bytes, .end: resume(id)
        case .pause: break
        }
    }

    /// Data goes from the body to the output. Copied through the library's buffer, it would keep
    /// 12 KB more of each connection resident. A provider ends with each output, because a deferred
    /// one keeps 160 bytes for a quiet stream.
    private static var provider: nghttp2_data_provider {
        unsafe nghttp2_data_provider(source: nghttp2_data_source()) {
            raw, id, _, room, flags, _, context in
            switch unsafe HTTP2Session.of(context).delegate?.body(of: id) ?? .pause {
            case .bytes(let body):
                unsafe flags?.pointee |= NGHTTP2_DATA_FLAG_NO_COPY.rawValue
                if body.count > room { return room }
                unsafe flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
                unsafe flags?.pointee |= NGHTTP2_DATA_FLAG_NO_END_STREAM.rawValue
                return body.count
            case .pause: return Int(NGHTTP2_ERR_DEFERRED.rawValue)
            case .end(let trailers):
                unsafe flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
                if trailers.isEmpty { return 0 }
                unsafe flags?.pointee |= NGHTTP2_DATA_FLAG_NO_END_STREAM.rawValue
                let code = unsafe HTTP2Session.withPairs(trailers) {
                    unsafe nghttp2_submit_trailer(raw, id, $0, $0.count)
                }
                return code == 0 ? 0 : Int(NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue)
            }
        }
    }
}

extension [HTTP2Field] {
    /// The value of the first field of that name.
    subscript(name: String) -> String? { first { $0.name == name }?.value }
}
