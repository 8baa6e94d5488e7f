import Foundation
import Synchronization
import TestSupport

/// A service that answers each request with the same bytes, and closes.
final class CheckedService {
    private final class Shared: Sendable {
        let response = Mutex<String?>(nil)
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
                shared.requests.withLock { $0.append(String(decoding: bytes, as: UTF8.self)) }
                guard let response = shared.response.withLock({ $0 }) else {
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

    /// Nil: connections stay open without a response.
    func answer(_ response: String?) { shared.response.withLock { $0 = response } }
}
