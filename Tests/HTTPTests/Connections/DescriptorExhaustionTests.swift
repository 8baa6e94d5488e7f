import CLibevent
import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

@Suite(.serialized, .onOwnThread) struct `Running out of descriptors` {
    // In a process of its own: the limit would hit every other test.
    @Test(arguments: [false, true])
    func `accepting pauses instead of spinning, and goes on when there are some again`(
        isDirect: Bool
    ) async {
        await #expect(processExitsWith: .success) { [isDirect = isDirect as Bool] in
            let server = try TestServer(engine: isDirect ? .direct : .evhttp)
            let open = server.connect()
            #expect(open.sendAndReceive(get)?.status == 200)

            let free = dup(0)
            close(free)
            var limit = rlimit()
            unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
            let before = limit.rlim_cur
            // Room for the client's own descriptor, none for the server's end of it.
            limit.rlim_cur = rlim_t(free) + 1
            unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)

            let late = server.connect()
            late.send(get)
            let paused = server.statistics { $0.pausesWithoutDescriptors > 0 }
            #expect(paused.pausesWithoutDescriptors > 0)
            #expect(!late.isReadable(within: 500))
            let later = server.statistics { $0.turns > paused.turns }
            #expect(later.turns - paused.turns < 50)
            #expect(open.sendAndReceive(get)?.status == 200)

            limit.rlim_cur = before
            unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
            #expect(late.receiveReply()?.status == 200)
        }
    }
}

@Suite(.serialized, .onOwnThread) struct `The words of libevent` {
    // In a process of its own: libevent has one log.
    @Test func `a warning reaches the sink`() async {
        await #expect(processExitsWith: .success) {
            let events = EventLog()
            LoopLog.redirect { severity, text in
                events.add(.received(Ticket(rawValue: 0), "\(severity): \(text)"))
            }
            // libevent warns if an event without a base is added.
            var orphan = [UInt8](repeating: 0, count: event_get_struct_event_size())
            _ = unsafe orphan.withUnsafeMutableBytes {
                unsafe event_add(OpaquePointer($0.baseAddress), nil)
            }
            guard case .received(_, let text) = events.next() else {
                Issue.record("nothing was logged")
                return
            }
            #expect(text.hasPrefix("warning: "))
            #expect(text.contains("no event_base set"))
        }
    }
}

@Suite(.serialized, .onOwnThread) struct `The head of a reply` {
    @Test(arguments: [0, 951_782_399, 951_782_400, 784_111_777, 4_102_444_799])
    func `the date is the one the C library formats`(_ second: Int) {
        var time = second
        var parts = unsafe tm()
        unsafe gmtime_r(&time, &parts)
        var text = [CChar](repeating: 0, count: 64)
        let count = unsafe strftime(&text, text.count, "%a, %d %b %Y %H:%M:%S GMT", &parts)
        let expected = String(decoding: text.prefix(count).map(UInt8.init), as: UTF8.self)
        #expect(ReplyWriter.date(UInt64(second)) == expected)
    }

    @Test func `a head that would break the reply traps`() async {
        await #expect(processExitsWith: .failure) {
            _ = ReplyHead(status: 200, reason: "OK", contentType: "text/plain\r\nX: y")
        }
        await #expect(processExitsWith: .failure) {
            _ = ReplyHead(status: 100, reason: "Continue", contentType: "text/plain")
        }
    }
}
