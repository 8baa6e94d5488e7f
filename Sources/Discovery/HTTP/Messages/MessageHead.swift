/// The head of a message: where the message ends, and whether its connection ends with it.
struct MessageHead: Sendable {
    /// How many bytes the head has. 0 until it is complete.
    var count = 0
    /// In the first line of a request, how many bytes come before the target.
    private(set) var methodCount = 0
    /// Where path and query are, without a fragment. A URL may have neither.
    private(set) var target = 0..<0
    /// How many `&` and commas the target has, also as `%2C`. Each may ask for one more thing.
    private(set) var itemCount = 0
    private(set) var fields = FieldIndex()
    private var fieldCount = 0
    private(set) var method = Method.other
    /// The status code of a reply; 0 in a request.
    private(set) var status = 0
    private(set) var isHTTP11 = false
    private(set) var hasHost = false
    private(set) var length: Int?
    private(set) var isChunked = false
    /// Whether the client waits for a 100 Continue before it sends the body.
    var expectsContinue = false
    /// Whether the Connection header names `close`, and whether it names `keep-alive`.
    var closes = false
    private(set) var keeps = false

    /// Whether the connection may be used again.
    var keepsOpen: Bool { !closes && (isHTTP11 || keeps) }

    // MARK: The first line

    /// Besides GET and POST. The delegate knows for its 405 which methods a path allows.
    private static let otherMethods: [(name: StaticString, method: Method)] = [
        ("HEAD", .head), ("PUT", .put), ("DELETE", .delete), ("OPTIONS", .other), ("PATCH", .other),
    ]

    /// Reads a line like `GET /discovery/fetch?appid=a HTTP/1.1`.
    mutating func readRequestLine(_ line: Range<Int>, of bytes: Span<UInt8>) throws(Violation) {
        let space = line.lowerBound + FieldLine.tokenCount(bytes.extracting(line))
        guard space > line.lowerBound, space < line.upperBound, bytes[space] == 0x20 else {
            throw .malformedMethod
        }
        method = try Self.method(line.lowerBound..<space, of: bytes)
        let version = max(space, line.upperBound - 9)
        guard bytes.has(" HTTP/1.", at: version..<line.upperBound - 1) else {
            throw .unsupportedVersion
        }
        try readMinorVersion(bytes[line.upperBound - 1])
        let whole = space + 1..<max(space + 1, version)
        guard let start = Self.startOfPath(in: whole, of: bytes) else { throw .malformedTarget }
        methodCount = space + 1 - line.lowerBound
        var index = bytes.firstControl(from: start, below: UInt8(ascii: "-"))
        while index < whole.upperBound, bytes[index] != UInt8(ascii: "#") {
            // The version follows the path, so there are two more bytes.
            let isComma = bytes[index] == 0x2C || bytes.hasAnyCase("%2C", at: index..<index + 3)
            if isComma || bytes[index] == UInt8(ascii: "&") { itemCount += 1 }
            index = bytes.firstControl(from: index + 1, below: UInt8(ascii: "-"))
        }
        target = start..<min(index, whole.upperBound)
    }

    @inline(__always)
    private static func method(_ name: Range<Int>, of bytes: Span<UInt8>) throws(Violation)
        -> Method
    {
        if bytes.has("POST", at: name) { return .post }
        if bytes.has("GET", at: name) { return .get }
        for other in otherMethods where bytes.has(other.name, at: name) { return other.method }
        throw .unknownMethod
    }

    /// The size of a request, with 128 bytes added for each item. An item may be two bytes long,
    /// but answering it takes as long as reading a hundred. So does a header in evhttp, which
    /// allocates four times for it. Headers beyond the 32 of any ordinary request count too.
    func weight(ofRequest byteCount: Int) -> Int {
        byteCount + 128 * (itemCount + max(0, fieldCount - 32))
    }

    /// Reads a line like `HTTP/1.1 200 OK`. Some servers leave out the reason, and the space too.
    mutating func readStatusLine(_ line: Range<Int>, of bytes: Span<UInt8>) throws(Violation) {
        let start = line.lowerBound
        guard line.count >= 12, bytes.has("HTTP/1.", at: start..<start + 7),
            bytes[start + 8] == 0x20, line.count == 12 || bytes[start + 12] == 0x20,
            let number = Self.number(start + 9..<start + 12, of: bytes),
            // 101 would end HTTP on this connection, and no call asks for that.
            number >= 100, number != 101
        else { throw .unsupportedVersion }
        status = number
        try readMinorVersion(bytes[start + 7])
    }

    private mutating func readMinorVersion(_ digit: UInt8) throws(Violation) {
        guard digit == 0x30 || digit == 0x31 else { throw .unsupportedVersion }
        isHTTP11 = digit == 0x31
    }

    /// Where the path begins in a target. nil if the target is neither a path nor a URL.
    private static func startOfPath(in target: Range<Int>, of bytes: Span<UInt8>) -> Int? {
        if target.isEmpty
            || bytes.firstControl(from: target.lowerBound, below: 0x21) < target.upperBound
        {
            return nil
        }
        var start = target.lowerBound
        if bytes[start] != 0x2F {
            guard let scheme = schemes.first(where: { bytes.begins(with: $0, at: target) }) else {
                return nil
            }
            // A server that is no proxy has no use for the host.
            start += scheme.utf8CodeUnitCount
            while start < target.upperBound, bytes[start] != 0x2F, bytes[start] != 0x3F,
                bytes[start] != 0x23
            {
                start += 1
            }
        }
        // Clients whose base URL ends in a slash ask for `//discovery/nodes`. evhttp would take the
        // first part for a host.
        while start + 1 < target.upperBound, bytes[start] == 0x2F, bytes[start + 1] == 0x2F {
            start += 1
        }
        return start
    }

    private static let schemes: [StaticString] = ["http://", "https://"]

    /// Up to 18 digits; nil for anything else.
    private static func number(_ digits: Range<Int>, of bytes: Span<UInt8>) -> Int? {
        guard (1...18).contains(digits.count) else { return nil }
        var number = 0
        for offset in digits {
            guard (0x30...0x39).contains(bytes[offset]) else { return nil }
            number = number * 10 + Int(bytes[offset] - 0x30)
        }
        return number
    }

    // MARK: Headers

    mutating func readField(_ field: FieldLine, of bytes: Span<UInt8>) throws(Violation) {
        fields.add(field)
        fieldCount &+= 1
        if bytes.hasAnyCase("host", at: field.name) {
            if hasHost { throw .repeatedHost }
            hasHost = true
        } else if bytes.hasAnyCase("content-length", at: field.name) {
            if length != nil { throw .repeatedContentLength }
            guard let number = Self.number(field.value, of: bytes) else {
                throw .malformedContentLength
            }
            length = number
        } else if bytes.hasAnyCase("transfer-encoding", at: field.name) {
            guard !isChunked, bytes.hasAnyCase("chunked", at: field.value) else {
                throw .unsupportedTransferEncoding
            }
            isChunked = true
        } else if bytes.hasAnyCase("expect", at: field.name) {
            guard !expectsContinue, bytes.hasAnyCase("100-continue", at: field.value) else {
                throw .unsupportedExpectation
            }
            expectsContinue = true
        } else if bytes.hasAnyCase("connection", at: field.name) {
            readConnection(field.value, of: bytes)
        }
    }

    /// Reads the Connection header, a list of words between commas.
    private mutating func readConnection(_ value: Range<Int>, of bytes: Span<UInt8>) {
        var start = value.lowerBound
        while start < value.upperBound {
            let end = start + FieldLine.tokenCount(bytes.extracting(start..<value.upperBound))
            if bytes.hasAnyCase("close", at: start..<end) { closes = true }
            if bytes.hasAnyCase("keep-alive", at: start..<end) { keeps = true }
            start = end + 1
        }
    }

    func checkChunked() throws(Violation) {
        if length != nil { throw .lengthAndTransferEncoding }
        if !isHTTP11 { throw .transferEncodingBeforeHTTP11 }
    }

    func checkRequest() throws(Violation) {
        if isHTTP11, !hasHost { throw .missingHost }
        // evhttp would take the chunks for the next request, and so may a proxy with any body
        // (libevent 2.1.12, http.c, evhttp_method_may_have_body).
        if method == .head, isChunked || length ?? 0 > 0 { throw .bodyNotAllowed }
    }
}
