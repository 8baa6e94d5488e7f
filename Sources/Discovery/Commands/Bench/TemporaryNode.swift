internal import DiscoveryPlatform
internal import Dispatch
import Glibc

/// A node on loopback, without a store, in a process that cannot outlive this one.
struct TemporaryNode {
    let address: ServerAddress
    private let child: ChildProgram

    init() throws(CommandFailure) {
        let log = try ChildProgram.makePipe()
        // One core is left to the generator.
        let loops = min(4, max(1, Machine.current().cores - 1))
        // Other variables could make the node join a cluster.
        child = try ChildProgram(
            ["/proc/self/exe", "serve", "--listen", "127.0.0.1:0", "--admin", ""]
                + ["--store", "none", "--loops", "\(loops)"],
            variables: Environment["LD_LIBRARY_PATH"].map { ["LD_LIBRARY_PATH=\($0)"] } ?? [],
            files: [STDERR_FILENO: log[1]])
        try child.endWithThisProcess()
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

    private static func read(_ file: Int32) -> String? {
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let count = unsafe Glibc.read(file, &bytes, bytes.count)
        return count > 0 ? String(decoding: bytes[..<count], as: UTF8.self) : nil
    }
}
