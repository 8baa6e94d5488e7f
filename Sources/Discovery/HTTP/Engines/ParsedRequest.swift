internal import CLibevent
internal import Glibc

/// What an engine has found in a request. Points into the message or into evhttp's request, and is
/// valid only during `Connection.deliver`.
@safe struct ParsedRequest {
    typealias Bytes = UnsafeBufferPointer<UInt8>

    @safe private enum Headers {
        case inHead(Bytes)
        case inList(UnsafeMutablePointer<evkeyvalq>)
    }

    let method: Method
    let path: Bytes
    let query: Bytes
    /// Chunks are joined.
    let body: Bytes
    private let headers: Headers
    /// Most searches are for a header that is not there, and evhttp compares names byte by byte.
    private let index: FieldIndex

    var engine: HTTPEngine { if case .inList = headers { .evhttp } else { .direct } }

    // MARK: The direct engine

    /// Lends the request in a message of which the `FrameGuard` has read this head.
    @inline(__always)
    static func lend(
        _ message: Span<UInt8>, _ head: MessageHead, to use: (ParsedRequest) -> Void
    ) {
        let target = head.target
        let mark = message.firstIndex(of: UInt8(ascii: "?"), in: target) ?? target.upperBound
        let joined = head.isChunked ? Chunks.joined(in: message, from: head.count) : nil
        unsafe message.withUnsafeBufferPointer { bytes in
            func lend(body: Bytes) {
                let path = unsafe Bytes(rebasing: bytes[target.lowerBound..<mark])
                let query = min(mark + 1, target.upperBound)..<target.upperBound
                use(
                    unsafe ParsedRequest(
                        method: head.method, path: path.isEmpty ? root : path,
                        query: Bytes(rebasing: bytes[query]), body: body,
                        headers: .inHead(Bytes(rebasing: bytes[..<head.count])), index: head.fields)
                )
            }
            guard let joined else {
                return unsafe lend(body: Bytes(rebasing: bytes[head.count...]))
            }
            unsafe joined.withUnsafeBufferPointer { unsafe lend(body: $0) }
        }
    }

    /// The path of a URL that has none.
    private static var root: Bytes {
        unsafe Bytes(start: ("/" as StaticString).utf8Start, count: 1)
    }

    // MARK: Headers

    /// The value of the first header of that name, without the white space around it.
    @inline(__always)
    func header(_ name: StaticString) -> Bytes? {
        guard let start = index.start(of: name) else { return nil }
        switch headers {
        case .inHead(let head):
            let range = unsafe FieldLine.value(of: name, in: head.span, from: start)
            return unsafe range.map { unsafe Bytes(rebasing: head[$0]) }
        case .inList(let list):
            let key = unsafe UnsafeRawPointer(name.utf8Start).assumingMemoryBound(to: CChar.self)
            // `evhttp_find_header` makes several calls for each header, whatever its first letter.
            var next = unsafe list.pointee.tqh_first
            while let pair = unsafe next?.pointee {
                if unsafe pair.key.pointee | 0x20 == key.pointee | 0x20,
                    unsafe evutil_ascii_strcasecmp(pair.key, key) == 0
                {
                    return unsafe Bytes(terminated: pair.value)
                }
                unsafe next = pair.next.tqe_next
            }
            return nil
        }
    }

    /// Lends the name and the value of each header, in their order.
    func forEachHeader(_ use: (_ name: Span<UInt8>, _ value: Span<UInt8>) -> Void) {
        switch headers {
        case .inHead(let head):
            let bytes = unsafe head.span
            FieldLine.forEach(in: bytes) { use(bytes.extracting($0), bytes.extracting($1)) }
        case .inList(let list):
            var next = unsafe list.pointee.tqh_first
            while let field = unsafe next?.pointee {
                let (name, value) = unsafe (
                    Bytes(terminated: field.key), Bytes(terminated: field.value)
                )
                unsafe use(name.span, value.span)
                unsafe next = field.next.tqe_next
            }
        }
    }
}

// MARK: The evhttp engine

extension ParsedRequest {
    init(_ request: EvhttpConnection.PendingRequest, index: FieldIndex) {
        self.index = index
        method =
            switch unsafe evhttp_request_get_command(request) {
            case EVHTTP_REQ_GET: .get
            case EVHTTP_REQ_POST: .post
            case EVHTTP_REQ_PUT: .put
            case EVHTTP_REQ_DELETE: .delete
            case EVHTTP_REQ_HEAD: .head
            default: .other
            }
        let target = unsafe evhttp_request_get_evhttp_uri(request)
        unsafe path = Bytes(terminated: evhttp_uri_get_path(target))
        unsafe query = Bytes(terminated: evhttp_uri_get_query(target))
        let buffer = unsafe evhttp_request_get_input_buffer(request)
        unsafe body = Bytes(start: evbuffer_pullup(buffer, -1), count: evbuffer_get_length(buffer))
        headers = unsafe .inList(evhttp_request_get_input_headers(request))
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// The bytes of a C string; none for NULL.
    fileprivate init(terminated text: UnsafePointer<CChar>?) {
        let start = unsafe UnsafeRawPointer(text)?.assumingMemoryBound(to: UInt8.self)
        unsafe self.init(start: start, count: text.map { unsafe strlen($0) } ?? 0)
    }
}
