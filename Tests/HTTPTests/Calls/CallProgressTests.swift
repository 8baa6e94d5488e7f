import DiscoveryHTTP
import Glibc
import TestSupport
import Testing

/// A call with `stallMilliseconds` fails for a lack of progress, and not for being slow.
struct CallProgressTests {
    private func outcome(of host: ScriptedHost, bodyCount: Int = 0, stall: Int) throws
        -> CallFailure?
    {
        let server = try TestServer()
        var call = host.call(1, within: 60_000)
        call.request.body = [UInt8](repeating: 0x61, count: bodyCount)
        call.request.stallMilliseconds = stall
        server.call(call)
        let event = try #require(server.events.next())
        return if case .failed(_, let failure) = event { failure } else { nil }
    }

    @Test func `a response that trickles in is waited for`() throws {
        let host = ScriptedHost { socket, _ in
            _ = socket.receiveRequest()
            for byte in "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok".utf8
            where socket.send([byte]) {
                poll(nil, 0, 75)
            }
        }
        #expect(try outcome(of: host, stall: 2_000) == nil)
    }

    @Test func `a request that trickles out is waited for`() throws {
        let host = ScriptedHost { socket, _ in
            let end = milliseconds() + 3_000
            while milliseconds() < end, socket.receiveSome() != nil { poll(nil, 0, 20) }
            socket.send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
            while socket.receiveSome() != nil {}
        }
        #expect(try outcome(of: host, bodyCount: 32 << 20, stall: 2_000) == nil)
    }

    @Test func `a host that takes the request and does not respond is given up`() throws {
        let host = ScriptedHost { socket, _ in while socket.receiveSome() != nil {} }
        #expect(try outcome(of: host, stall: 300) == .timedOut)
    }
}
