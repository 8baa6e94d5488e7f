import Foundation
import Synchronization
import TestSupport

/// A service that answers each request with the same bytes, and closes.
final class CheckedService {
    private final class Shared: Sendable {
        let response = Mutex<String?>(nil)
        /// Responses to the requests for single paths.
        let byPath = Mutex<[Substring: String]>([:])
        let requests = Mutex<[String]>([])
        let isEnded = Mutex(false)
    }

    let port: UInt16
    private let shared = Shared()

    init(status: Int = 200) throws {
        let (listener, port) = try LoopbackSocket.listen()
        self.port = port
        answer(status: status)
        Thread.detachNewThread { [shared] in
            var unanswered: [TestSocket] = []
            while !shared.isEnded.withLock({ $0 }) {
                var entry = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
                guard unsafe poll(&entry, 1, 20) == 1 else { continue }
                let client = TestSocket(accepted: LoopbackSocket.accept(listener))
                guard let bytes = client.receiveSome() else { continue }
                let request = String(decoding: bytes, as: UTF8.self)
                shared.requests.withLock { $0.append(request) }
                let path = request.drop { $0 != "/" }.prefix { $0 != " " && $0 != "?" }
                let special = shared.byPath.withLock { $0[path] }
                guard let response = special ?? shared.response.withLock({ $0 }) else {
                    unanswered.append(client)
                    continue
                }
                client.send(response)
                client.close()
            }
            close(listener)
        }
    }

    deinit { shared.isEnded.withLock { $0 = true } }

    var url: String { "http://127.0.0.1:\(port)" }
    var requests: [String] { shared.requests.withLock { $0 } }

    func answer(status: Int) {
        answer("HTTP/1.1 \(status) X\r\nContent-Length: 11\r\n\r\nsecret body")
    }

    /// Plays one route of a node, or of another registry.
    func answer(_ path: Substring, json: String, headers: [String] = []) {
        let lines = ["HTTP/1.1 200 OK", "Connection: close", "Content-Length: \(json.utf8.count)"]
        let head = (lines + headers).joined(separator: "\r\n")
        shared.byPath.withLock { $0[path] = "\(head)\r\n\r\n\(json)" }
    }

    /// Nil: connections stay open without a response.
    func answer(_ response: String?) { shared.response.withLock { $0 = response } }
}
