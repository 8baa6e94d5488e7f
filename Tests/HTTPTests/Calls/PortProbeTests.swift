import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

@Suite(.serialized, .onOwnThread) struct PortProbeTests {
    private let server: TestServer

    init() throws { server = try TestServer() }

    /// Probes the ports within one turn. Returns the outcomes, and the sockets that were opened.
    private func probe(_ ports: [UInt16]) -> (outcomes: [Event?], socketCount: Int) {
        let (handle, events) = (server.group.handles[0], server.events)
        handle.perform { loop in
            let before = loop.statistics.probeSocketsOpened
            for port in ports {
                loop.probe("127.0.0.1", port: port, timeoutMilliseconds: 10_000) {
                    events.add(.message("\(port) \($0)"))
                }
            }
            events.add(.message("\(loop.statistics.probeSocketsOpened - before)"))
        }
        guard case .message(let count) = events.next() else { return ([], .max) }
        return (ports.map { _ in events.next() }, Int(count) ?? .max)
    }

    @Test func `refused probes share a socket, which still finds an open port`() throws {
        // A port that is bound, and on which nothing listens, refuses.
        let holder = TestSocket()
        let closed = try LoopbackSocket.bind(holder.descriptor)
        let ports = Array(repeating: closed, count: 30) + [server.port]
        // A busy kernel may take its time with a refusal.
        let isShared = eventually {
            let (outcomes, socketCount) = probe(ports)
            #expect(outcomes.count { $0 == .message("\(closed) refused") } == 30)
            #expect(outcomes.contains(.message("\(server.port) open")))
            return socketCount == 1
        }
        #expect(isShared)
        withExtendedLifetime(holder) {}
    }

    @Test func `a turn that outlasts the time of a probe causes no time-out`() {
        server.group.handles[0].perform { [port = server.port, events = server.events] loop in
            loop.probe("127.0.0.1", port: port, timeoutMilliseconds: 500) {
                events.add(.message("\($0)"))
            }
            // Stands for the other work of the turn.
            usleep(600_000)
        }
        #expect(server.events.next() == .message("open"))
    }

    @Test func `no spare socket outlives its turn`() throws {
        let holder = TestSocket()
        let closed = try LoopbackSocket.bind(holder.descriptor)
        _ = probe([closed])
        // The turn with the outcome may still be running, but not the one after it.
        server.post(message: "later")
        #expect(server.events.next() == .message("later"))
        #expect(probe([closed]).socketCount == 1)
        withExtendedLifetime(holder) {}
    }
}
