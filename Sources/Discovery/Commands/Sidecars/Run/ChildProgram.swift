internal import DiscoveryPlatform
internal import Dispatch
import Glibc

/// A program that this one starts and waits for, on the caller's thread.
struct ChildProgram {
    let id: pid_t

    /// Starts the program, which is looked for in `PATH`. No signal is blocked there, whatever this
    /// program blocks. `variables` replace the environment. `files`: the descriptors that become
    /// the program's standard streams. `leadsGroup`: the program gets a process group of its own.
    init(
        _ arguments: [String], variables: [String]? = nil, files: [Int32: Int32] = [:],
        leadsGroup: Bool = false
    ) throws(CommandFailure) {
        // If this program was started with SIGCHLD ignored, it could not wait for a child.
        signal(SIGCHLD, SIG_DFL)
        guard let name = arguments.first else { throw .broken("give the program to run after --") }
        var attributes = posix_spawnattr_t()
        unsafe posix_spawnattr_init(&attributes)
        defer { _ = unsafe posix_spawnattr_destroy(&attributes) }
        var none = sigset_t()
        unsafe sigemptyset(&none)
        unsafe posix_spawnattr_setsigmask(&attributes, &none)
        var standard = sigset_t()
        unsafe sigemptyset(&standard)
        unsafe sigaddset(&standard, SIGPIPE)
        unsafe posix_spawnattr_setsigdefault(&attributes, &standard)
        let group = leadsGroup ? POSIX_SPAWN_SETPGROUP : 0
        unsafe posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | group))
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { _ = unsafe posix_spawn_file_actions_destroy(&actions) }
        for (stream, file) in files {
            unsafe posix_spawn_file_actions_adddup2(&actions, file, stream)
        }
        let words = unsafe arguments.map { unsafe strdup($0) } + [nil]
        let settings = unsafe (variables ?? []).map { unsafe strdup($0) } + [nil]
        defer { unsafe (words + settings).forEach { unsafe free($0) } }
        var id: pid_t = 0
        let code =
            unsafe variables == nil
            ? posix_spawnp(&id, name, &actions, &attributes, words, environ)
            : posix_spawnp(&id, name, &actions, &attributes, words, settings)
        guard code == 0 else {
            errno = code
            throw .broken("\(name): cannot be started: \(TextFileError.lastOfSystem)")
        }
        self.id = id
    }

    /// Lets the kernel send the program, or its group, SIGTERM when this process ends, however it
    /// ends. The end of a pipe that is closed first raises the signal at the other end. Returns
    /// both ends.
    @discardableResult
    func endWithThisProcess(asGroup: Bool = false) throws(CommandFailure) -> [Int32] {
        let setSignal: Int32 = 10  // F_SETSIG, which Swift's module for glibc lacks.
        let ends = try Self.makePipe()
        for end in ends {
            _ = fcntl(end, F_SETOWN, asGroup ? -id : id)
            _ = fcntl(end, setSignal, SIGTERM)
            _ = fcntl(end, F_SETFL, O_ASYNC)
        }
        return ends
    }

    /// The end to read from, and the end to write to. No child inherits them.
    static func makePipe() throws(CommandFailure) -> [Int32] {
        var ends: [Int32] = [-1, -1]
        guard unsafe pipe(&ends) == 0 else { throw .broken("\(TextFileError.lastOfSystem)") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return ends
    }

    /// The exit code once the program has ended, as a shell reports it. Nil while it runs. Also
    /// reaps orphans, which the first process of a container inherits. Do not call it again after
    /// it has returned a code.
    func reap() -> Int32? {
        while true {
            var status: Int32 = 0
            let found = unsafe waitpid(-1, &status, WNOHANG)
            if found == id { return ChildProgram.code(of: status) }
            if found > 0 || (found < 0 && errno == EINTR) { continue }
            // No child is left, so the exit code was taken elsewhere.
            return found == 0 ? nil : ChildProgram.lost
        }
    }

    func waitForEnding() -> Int32 {
        var status: Int32 = 0
        var found: pid_t
        repeat { found = unsafe waitpid(id, &status, 0) } while found < 0 && errno == EINTR
        return found == id ? ChildProgram.code(of: status) : ChildProgram.lost
    }

    /// The exit code of a program whose own one was taken elsewhere.
    private static let lost: Int32 = 255

    private static func code(of status: Int32) -> Int32 {
        let signal = status & 0x7F
        return signal == 0 ? status >> 8 & 0xFF : 128 + signal
    }

    /// Runs a line of the shell to its end, and reaps orphans. Returns -1 if it could not be
    /// started. `mustEnd` is asked each second, with the seconds so far. If it says so, all
    /// processes of the line are killed.
    static func shell(_ line: String, mustEnd: @escaping @Sendable (Int) -> Bool) -> Int32 {
        let child: ChildProgram
        do { child = try ChildProgram(["/bin/sh", "-c", line], leadsGroup: true) } catch {
            return -1
        }
        // Ctrl-C does not reach the line's group.
        var ends: [Int32] = []
        do { ends = try child.endWithThisProcess(asGroup: true) } catch {
            CommandOutput.note("\(line): may outlive this program: \(error)")
        }
        defer {
            // The line may have started a daemon, which must get no signal.
            for end in ends { _ = fcntl(end, F_SETFL, 0) }
            for end in ends { close(end) }
        }
        let (start, timer) = (ContinuousClock.now, DispatchSource.makeTimerSource())
        timer.setEventHandler {
            if mustEnd(Int((ContinuousClock.now - start).components.seconds)) {
                kill(-child.id, SIGKILL)
            }
        }
        timer.schedule(deadline: .now() + .seconds(1), repeating: .seconds(1))
        timer.activate()
        let code = child.waitForEnding()
        timer.cancel()
        while waitpid(-1, nil, WNOHANG) > 0 {}
        return code
    }
}
