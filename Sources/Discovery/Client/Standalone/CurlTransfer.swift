#if !Integrations
internal import CDiscoveryCurl

/// One request in libcurl, which lasts until this object is released. Only the thread of `CurlLoop`
/// uses a transfer.
///
/// By default, libcurl verifies certificates, and has no redirects, cookies or decompression. It
/// repeats a request whose reused connection closes without a response.
@safe final class CurlTransfer {
    typealias Caller = AsyncThrowingStream<[UInt8], any Error>.Continuation

    struct Request {
        let url: String
        let headers: [String]
        /// The body of a POST. Nil for a GET.
        let form: String?
        let bytesMax: Int
    }

    private static let headerBytesMax = 80 << 10

    let easy = unsafe curl_easy_init()
    private let multi: UnsafeMutableRawPointer?
    private var headers: UnsafeMutablePointer<curl_slist>?
    private let errorText = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))

    private let caller: Caller
    private let bytesMax: Int
    private var headerBytes = 0
    private var body: [UInt8] = []
    /// The reason why a callback has stopped the transfer.
    private var refusal: (any Error)?

    init(_ request: Request, for caller: Caller, in multi: UnsafeMutableRawPointer?) throws {
        self.caller = caller
        bytesMax = request.bytesMax
        unsafe self.multi = multi
        unsafe errorText.initialize(to: 0)
        try setUpConnection()
        try setUpCallbacks()
        for header in request.headers { unsafe headers = curl_slist_append(headers, header) }
        try unsafe set(CURLOPT_HTTPHEADER, pointer: headers)
        try unsafe set(CURLOPT_URL, pointer: request.url)
        if let form = request.form { try unsafe set(CURLOPT_COPYPOSTFIELDS, pointer: form) }
        guard unsafe curl_multi_add_handle(multi, easy) == CURLM_OK else {
            throw failure(CURLE_FAILED_INIT)
        }
    }

    deinit {
        unsafe curl_multi_remove_handle(multi, easy)
        unsafe curl_easy_cleanup(easy)
        unsafe curl_slist_free_all(headers)
        unsafe errorText.deallocate()
    }

    /// Gives the caller the body or an error, once libcurl has ended the transfer.
    func finish(with result: CURLcode) {
        if result != CURLE_OK {
            caller.finish(throwing: refusal ?? failure(result))
        } else if body.isEmpty {
            // libcurl takes a response that ends within its headers for a whole response.
            caller.finish(throwing: RequestFailure(description: "the response has no body"))
        } else {
            caller.yield(body)
        }
    }

    // MARK: The response

    private func accept(headerBytes count: Int) -> Bool {
        let status = unsafe discovery_curl_status(easy)
        headerBytes += count
        // The final response follows a status below 200.
        if status > 200 {
            refusal = BadStatus(status: UInt(status))
        } else if headerBytes > Self.headerBytesMax {
            refusal = RequestFailure(description: "the response's headers are too large")
        }
        return refusal == nil
    }

    private func accept(body part: UnsafeRawBufferPointer) -> Bool {
        guard part.count <= bytesMax - body.count else {
            refusal = RequestFailure(description: "the response exceeds answerBytesMax")
            return false
        }
        unsafe body.append(contentsOf: part)
        return true
    }

    // MARK: Options

    private func setUpConnection() throws {
        // A proxy from the environment could read the token.
        try unsafe set(CURLOPT_PROXY, pointer: "")
        try set(CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        try set(CURLOPT_CONNECTTIMEOUT_MS, 3_000)
        try set(CURLOPT_SSLVERSION, Int(CURL_SSLVERSION_TLSv1_2))
        unsafe discovery_curl_cache_cas(easy, 60)
        unsafe discovery_curl_close_on_exec(easy)
        // A name may lead to a new node at any time.
        try set(CURLOPT_DNS_CACHE_TIMEOUT, 0)
        // Signal handlers belong to the program.
        try set(CURLOPT_NOSIGNAL, 1)
        // Otherwise the end of a transfer waits for its name lookup, and stalls all transfers.
        try set(CURLOPT_QUICK_EXIT, 1)
    }

    /// A callback stops the transfer by taking fewer bytes than it was given.
    private func setUpCallbacks() throws {
        try unsafe set(CURLOPT_ERRORBUFFER, pointer: errorText)
        for option in [CURLOPT_HEADERDATA, CURLOPT_WRITEDATA] {
            try unsafe set(option, pointer: Unmanaged.passUnretained(self).toOpaque())
        }
        unsafe discovery_curl_set_callback(easy, CURLOPT_HEADERFUNCTION) { _, _, count, context in
            unsafe CurlTransfer.at(context)?.accept(headerBytes: count) == true ? count : 0
        }
        unsafe discovery_curl_set_callback(easy, CURLOPT_WRITEFUNCTION) {
            bytes, _, count, context in
            let part = unsafe UnsafeRawBufferPointer(start: bytes, count: count)
            return unsafe CurlTransfer.at(context)?.accept(body: part) == true ? count : 0
        }
    }

    private static func at(_ context: UnsafeMutableRawPointer?) -> CurlTransfer? {
        unsafe context.map { unsafe Unmanaged.fromOpaque($0).takeUnretainedValue() }
    }

    private func set(_ option: CURLoption, _ number: Int) throws {
        let result = unsafe discovery_curl_set_number(easy, option, number)
        if result != CURLE_OK { throw failure(result) }
    }

    /// libcurl copies a text, and keeps any other pointer.
    private func set(_ option: CURLoption, pointer: UnsafeRawPointer?) throws {
        let result = unsafe discovery_curl_set_pointer(easy, option, pointer)
        if result != CURLE_OK { throw failure(result) }
    }

    private func failure(_ result: CURLcode) -> RequestFailure {
        let detail = unsafe String(cString: errorText)
        let kind = unsafe String(cString: curl_easy_strerror(result))
        return RequestFailure(description: detail.isEmpty ? kind : detail)
    }
}
#endif
