import DiscoveryHTTP
import Glibc
import Synchronization
import TestSupport

/// A host to call: every connection is served by a script, in a thread of its own.
final class ScriptedHost: Sendable {
    let port: UInt16
    private let acceptor: Acceptor
    private let thread = Mutex<Thread?>(nil)

    /// `script` gets the connections with their position; they are closed behind it.
    init(_ script: @escaping @Sendable (TestSocket, _ index: Int) -> Void) {
        let listener: Int32
        let port: UInt16
        do {
            (listener, port) = try LoopbackSocket.listen(blocks: true)
        } catch {
            preconditionFailure("\(error)")
        }
        let acceptor = Acceptor(listener, script)
        self.port = port
        self.acceptor = acceptor
        thread.withLock { $0 = Thread { acceptor.run() } }
    }

    /// Answers every request with `text`.
    static func answering(_ text: String) -> ScriptedHost {
        ScriptedHost { socket, _ in
            while socket.receiveRequest() != nil { socket.send(text) }
        }
    }

    var acceptedCount: Int { acceptor.acceptedCount }

    /// Until no connection is open, or waits to be accepted.
    func waitUntilLeft() {
        // Connections are accepted in order, so the host ends this one after it has all others.
        let last = TestSocket(port: port)
        last.closeSending()
        _ = last.receiveAll()
        last.close()
        acceptor.waitUntilLeft()
    }

    /// Ends all connections and refuses new ones.
    func stop() {
        guard let thread = thread.withLock({ $0.take() }) else { return }
        acceptor.stop()
        thread.join()
        acceptor.closeListener()
    }

    deinit { stop() }

    /// A call to this host that has ten seconds.
    func call(
        _ id: UInt64, _ target: String = "/", host: String = "127.0.0.1",
        within milliseconds: Int = 10_000, replyBytesMax: Int = 1 << 20
    ) -> TestCall {
        TestCall(
            id: id, host: host, port: port, method: .get, target: target,
            timeoutMilliseconds: milliseconds, replyBytesMax: replyBytesMax)
    }
}

/// What the threads of a scripted host share; apart from it, so that they do not keep it alive.
private final class Acceptor: Sendable {
    private struct State {
        var acceptedCount = 0
        var open: Set<Int32> = []
        var isOver = false
    }

    private let listener: Int32
    private let script: @Sendable (TestSocket, _ index: Int) -> Void
    private let state = Mutex(State())

    init(_ listener: Int32, _ script: @escaping @Sendable (TestSocket, _ index: Int) -> Void) {
        self.listener = listener
        self.script = script
    }

    var acceptedCount: Int { state.withLock { $0.acceptedCount } }

    func waitUntilLeft() {
        while state.withLock({ !$0.open.isEmpty }) { sched_yield() }
    }

    /// Returns when stopped and all scripts have ended.
    func run() {
        var threads: [Thread] = []
        while true {
            let descriptor = LoopbackSocket.accept(listener, blocks: true)
            if descriptor < 0 { break }
            let index: Int? = state.withLock { state in
                if state.isOver { return nil }
                state.open.insert(descriptor)
                state.acceptedCount += 1
                return state.acceptedCount - 1
            }
            guard let index else {
                close(descriptor)
                break
            }
            threads.append(Thread { self.serve(descriptor, index) })
        }
        for thread in threads { thread.join() }
    }

    private func serve(_ descriptor: Int32, _ index: Int) {
        let socket = TestSocket(accepted: descriptor)
        script(socket, index)
        state.withLock { state in
            _ = state.open.remove(descriptor)
            socket.close()
        }
    }

    func stop() {
        state.withLock { state in
            state.isOver = true
            for descriptor in state.open { shutdown(descriptor, Int32(SHUT_RDWR)) }
        }
        shutdown(listener, Int32(SHUT_RDWR))
    }

    /// Behind `run`.
    func closeListener() { close(listener) }
}

extension TestSocket {
    /// One request with its body, as text; nil at the end of the stream.
    func receiveRequest() -> String? {
        guard let request = receiveReply() else { return nil }
        let lines = [request.statusLine] + request.headers.map { "\($0.name): \($0.value)" }
        return lines.joined(separator: "\n") + "\n\n" + request.body
    }
}
