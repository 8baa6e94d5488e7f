import Foundation
import Synchronization
import TestSupport

/// An HTTP server on loopback that leaves each response to a closure. Each connection has a thread.
final class ScriptedServer: Sendable {
    typealias Script = @Sendable (_ request: String, TestSocket) -> Void

    static let done = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"

    let address: String
    private let listener: Int32
    private let seen = Mutex<(requests: [[String]], open: Set<Int32>)>(([], []))

    init(_ script: @escaping Script) throws {
        OpenFiles.raiseLimit()
        let (listener, port) = try LoopbackSocket.listen(backlog: 1_024, blocks: true)
        self.listener = listener
        address = "127.0.0.1:\(port)"
        Thread.detachNewThread {
            while true {
                let descriptor = LoopbackSocket.accept(listener)
                if descriptor < 0, errno == EINVAL { break }
                if descriptor < 0 { continue }
                self.seen.withLock { _ = $0.open.insert(descriptor) }
                Thread.detachNewThread { self.serve(descriptor, script) }
            }
            close(listener)
        }
    }

    /// The requests of each connection.
    var requests: [[String]] { seen.withLock { $0.requests } }
    var openConnections: Int { seen.withLock { $0.open.count } }

    func stop() {
        shutdown(listener, Int32(SHUT_RDWR))
        seen.withLock { for descriptor in $0.open { shutdown(descriptor, Int32(SHUT_RDWR)) } }
    }

    private func serve(_ descriptor: Int32, _ script: Script) {
        _ = fcntl(descriptor, F_SETFL, 0)
        let socket = TestSocket(accepted: descriptor)
        let number = seen.withLock {
            $0.requests.append([])
            return $0.requests.count - 1
        }
        var request = ""
        while let bytes = socket.receiveSome(within: -1) {
            request += String(decoding: bytes, as: UTF8.self)
            // The body of a POST is short, but it may come after the headers.
            if request.hasPrefix("POST"), request.hasSuffix("\r\n\r\n") { continue }
            seen.withLock { $0.requests[number].append(request) }
            script(request, socket)
            request = ""
        }
        seen.withLock { _ = $0.open.remove(descriptor) }
        socket.close()
    }
}
