#if !Integrations
internal import CDiscoveryCurl
internal import Dispatch
internal import Synchronization

/// One thread that carries the requests of all clients of a program, and keeps their connections.
/// The thread starts with the first request, and never ends.
final class CurlLoop: Sendable {
    static let shared = CurlLoop()

    private struct Inbox {
        var count = 0
        var new: [Int: (request: CurlTransfer.Request, caller: CurlTransfer.Caller)] = [:]
        var abandoned: [Int] = []
        /// The address of libcurl's multi handle, or 0. Other threads may only wake the handle.
        var multi: UInt = 0

        func wake() { unsafe curl_multi_wakeup(UnsafeMutableRawPointer(bitPattern: multi)) }
    }

    private let inbox = Mutex(Inbox())
    /// The thread holds this semaphore except while it waits for its sockets.
    private let turn = DispatchSemaphore(value: 1)

    /// Returns the body of the response. Cancelling the task closes the request's connection.
    func load(_ request: CurlTransfer.Request) async throws -> [UInt8] {
        try Task.checkCancellation()
        let (bodies, caller) = AsyncThrowingStream.makeStream(of: [UInt8].self)
        let number = try inbox.withLock { inbox in
            if inbox.multi == 0 { inbox.multi = try start() }
            inbox.count += 1
            inbox.new[inbox.count] = (request, caller)
            inbox.wake()
            return inbox.count
        }
        for try await body in bodies { return body }
        inbox.withLock { inbox in
            // A write that is still in the inbox is dropped, because it could undo a newer write.
            if inbox.new.removeValue(forKey: number) == nil { inbox.abandoned.append(number) }
            inbox.wake()
        }
        throw CancellationError()
    }

    private func start() throws -> UInt {
        let isReady = curl_global_init(Int(CURL_GLOBAL_SSL)) == CURLE_OK
        let multi = unsafe isReady ? curl_multi_init() : nil
        // Without free descriptors, libcurl makes a handle that cannot be woken.
        guard unsafe curl_multi_wakeup(multi) == CURLM_OK else {
            unsafe curl_multi_cleanup(multi)
            throw RequestFailure(description: "libcurl cannot start; too many files may be open")
        }
        // Each poll holds a connection, and writes must not wait for polls.
        unsafe discovery_curl_multi_set(multi, CURLMOPT_MAX_HOST_CONNECTIONS, 256)
        // OpenSSL frees its globals at the exit. This handler runs earlier, and halts the thread.
        atexit { _ = CurlLoop.shared.turn.wait(timeout: .now() + 1) }
        let address = UInt(bitPattern: multi)
        DispatchQueue(label: "discovery.client").async {
            unsafe self.run(UnsafeMutableRawPointer(bitPattern: address))
        }
        return address
    }

    private func run(_ multi: UnsafeMutableRawPointer?) {
        var transfers: [Int: CurlTransfer] = [:]
        while true {
            turn.wait()
            let taken = inbox.withLock { inbox in
                defer { (inbox.new, inbox.abandoned) = ([:], []) }
                return inbox
            }
            for number in taken.abandoned { transfers[number] = nil }
            for (number, (request, caller)) in taken.new {
                do {
                    transfers[number] = try unsafe CurlTransfer(request, for: caller, in: multi)
                } catch {
                    caller.finish(throwing: error)
                }
            }
            var count: Int32 = 0
            unsafe curl_multi_perform(multi, &count)
            while let message = unsafe curl_multi_info_read(multi, &count)?.pointee {
                let place = transfers.firstIndex { unsafe $0.value.easy == message.easy_handle }
                guard let place else { continue }
                transfers.remove(at: place).value.finish(with: unsafe message.data.result)
            }
            turn.signal()
            // A socket, a timer of libcurl or `wake()` ends the wait sooner. If the system refuses
            // the wait, the transfers advance in steps.
            if unsafe curl_multi_poll(multi, nil, 0, 60_000, nil) != CURLM_OK { usleep(50_000) }
        }
    }
}
#endif
