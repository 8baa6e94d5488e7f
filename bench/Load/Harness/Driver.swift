import BenchSupport
import Glibc

/// Another process of this program that runs `pulse`. Ends by itself, or with this one.
struct Driver {
    private let process: pid_t
    private let log: TemporaryFile

    init(_ bench: Bench, _ node: Server, seconds: Double) throws {
        log = try TemporaryFile()
        let options = bench.options
        let words = [
            "/proc/self/exe", "pulse", "--port", "\(node.port)",
            "--instances", "\(options.instances)", "--seconds", "\(seconds)",
            "--connections", "\(max(1, options.connections / 2))", "--limit", "60",
        ]
        let arguments = (words.joined(separator: "\0") + "\0").utf8.map { CChar(bitPattern: $0) }
        // Behind the cores of the servers; not pinned where there are too few.
        let cores = bench.launcher.cores.usable
        let core = cores.count > 2 ? cores[2] : -1
        process = unsafe bench_spawn(
            arguments, arguments.count, log.descriptor, max(0, core), core < 0 ? 0 : 1, nil, nil)
        guard process > 0 else { throw BenchError("cannot start a driver: \(-process)") }
    }

    /// All it printed, once it has ended.
    func output(waitingMilliseconds: Int32) throws -> [UInt8] {
        var status: Int32 = 0
        guard unsafe bench_reap(process, waitingMilliseconds, &status) == 1 else {
            kill(process, SIGKILL)
            throw BenchError("a driver did not end")
        }
        if status != 0 {
            let text = String(decoding: contents(of: log.path), as: UTF8.self)
            throw BenchError("a driver failed: \(text)")
        }
        return contents(of: log.path)
    }
}
