import Foundation
import TestSupport

/// A program in a process of its own. It is ended, by its id, and reaped when nobody holds this any
/// more, whatever became of the test.
final class ChildProcess {
    enum Ending: Equatable {
        case exited(Int32)
        case killed(signal: Int32)
        /// The child still ran when the time was over.
        case none
    }

    let id: pid_t
    let output: OutputReader
    let errors: OutputReader
    private(set) var ending = Ending.none

    /// `program` with `arguments` behind its name and nothing in its environment but `environment`,
    /// what a sanitizer was told, and a home in which nothing can be made. Without `HOME`, the
    /// program would write into the account's home. `input`: path of what it reads.
    init(
        _ program: String, _ arguments: [String], environment: [String: String] = [:],
        input: String = "/dev/null"
    ) throws {
        let (outputEnd, outputStart) = try Self.makePipe()
        let (errorsEnd, errorsStart) = try Self.makePipe()
        defer {
            close(outputStart)
            close(errorsStart)
        }
        output = OutputReader(outputEnd)
        errors = OutputReader(errorsEnd)
        var variables = environment.merging(Self.sanitizerOptions) { mine, _ in mine }
        variables["HOME"] = variables["HOME"] ?? "/dev/null"
        id = try spawn(
            program, arguments, environment: variables.map { "\($0)=\($1)" },
            input: input, output: outputStart, errors: errorsStart, group: Self.group.get())
    }

    /// The process group of all children. Its leader kills the group when this process ends, even
    /// by a crash. A node that lived on would keep calling its seeds' ports, and bring its
    /// instances into the cluster of a later test that got one of these ports.
    private static let group = Result {
        // The own end stays open for the life of this process. The leader waits for it to close.
        let (ownEnd, leaderEnd) = try makePipe()
        defer { close(leaderEnd) }
        // If a child is paused when this process ends, the kernel sends SIGHUP to the whole group.
        let script = "trap '' HUP; echo; read line <&1; kill -KILL -$$"
        let leader = try spawn("/bin/sh", ["-c", script], output: leaderEnd, errors: leaderEnd)
        _ = try FileHandle(fileDescriptor: ownEnd).read(upToCount: 1)
        return leader
    }

    private static let sanitizerOptions = ProcessInfo.processInfo.environment.filter {
        ["TSAN_OPTIONS", "ASAN_OPTIONS"].contains($0.key)
    }

    deinit {
        if ending == .none {
            send(SIGKILL)
            reap()
        }
    }

    /// The binary that was built together with these tests: it lies next to them.
    static func discovery() throws -> String {
        let tests = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        return URL(fileURLWithPath: tests).deletingLastPathComponent()
            .appendingPathComponent("discovery").path
    }

    /// Only ever sent to a child that is not reaped yet, so never to a stranger.
    func send(_ signal: Int32) {
        if ending == .none { kill(id, signal) }
    }

    /// How it ended; `.none` when it did not within the time.
    func waitForEnd(within seconds: Double) -> Ending {
        // The outputs close when the child ends, for nobody else holds them.
        if ending == .none, errors.waitForEnd(within: seconds), output.waitForEnd(within: seconds) {
            reap()
        }
        return ending
    }

    private func reap() {
        var status: Int32 = 0
        var result: pid_t
        repeat { result = unsafe waitpid(id, &status, 0) } while result < 0 && errno == EINTR
        let signal = status & 0x7f
        ending = signal == 0 ? .exited(status >> 8 & 0xff) : .killed(signal: signal)
    }

    static func makePipe() throws -> (end: Int32, start: Int32) {
        var ends: [Int32] = [-1, -1]
        // Sockets, because Glibc's pipe2 is not visible to Swift: closed in other children from the
        // first moment on, so that each output ends with its own child.
        let type = Int32(SOCK_STREAM.rawValue) | O_CLOEXEC
        guard unsafe socketpair(AF_UNIX, type, 0, &ends) == 0 else {
            throw Failure("no pipe: errno \(errno)")
        }
        return (ends[0], ends[1])
    }
}
