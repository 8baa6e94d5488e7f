internal import DiscoveryShared
internal import Dispatch
import Glibc

/// A node on loopback, without a store, in a process that cannot outlive this one.
struct TemporaryNode {
    let address: ServerAddress
    private let child: ChildProgram

    init() throws(CommandFailure) {
        let (log, lifeline) = (try Self.makePipe(), try Self.makePipe())
        // One core is left to the generator.
        let loops = min(4, max(1, Machine.current().cores - 1))
        // Other variables could make the node join a cluster.
        child = try ChildProgram(
            ["/proc/self/exe", "serve", "--listen", "127.0.0.1:0", "--admin", ""]
                + ["--store", "none", "--loops", "\(loops)"],
            variables: Environment["LD_LIBRARY_PATH"].map { ["LD_LIBRARY_PATH=\($0)"] } ?? [],
            files: [STDIN_FILENO: lifeline[0], STDERR_FILENO: log[1]])
        // However this process ends, its end of the pipe closes, and SIGIO then ends the node.
        _ = fcntl(lifeline[0], F_SETOWN, child.id)
        _ = fcntl(lifeline[0], F_SETFL, O_ASYNC)
        close(log[1])
        var (text, found) = ("", ServerAddress?.none)
        while found == nil, let more = Self.read(log[0]) {
            text += more
            found = text.firstMatch(of: /listening on (\S+)\s/).flatMap { ServerAddress("\($0.1)") }
        }
        guard let found else { throw .broken("the temporary node did not start:\n\(text)") }
        address = found
        DispatchQueue.global().async { while Self.read(log[0]) != nil {} }
    }

    func stop() {
        kill(child.id, SIGKILL)
        _ = child.waitForEnding()
    }

    private static func makePipe() throws(CommandFailure) -> [Int32] {
        var ends: [Int32] = [-1, -1]
        guard unsafe pipe(&ends) == 0 else { throw .broken("\(TextFileError.lastOfSystem)") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return ends
    }

    private static func read(_ file: Int32) -> String? {
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let count = unsafe Glibc.read(file, &bytes, bytes.count)
        return count > 0 ? String(decoding: bytes[..<count], as: UTF8.self) : nil
    }
}
