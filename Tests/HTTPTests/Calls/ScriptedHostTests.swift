import Glibc
import TestSupport
import Testing

@Suite(.onOwnThread) struct ScriptedHostTests {
    @Test func `the child of an exit test cannot keep a connection open`() {
        let host = ScriptedHost { socket, _ in
            socket.send([UInt8(fcntl(socket.descriptor, F_GETFD))])
        }
        #expect(TestSocket(port: host.port).receiveSome() == [UInt8(FD_CLOEXEC)])
        host.stop()
    }
}
