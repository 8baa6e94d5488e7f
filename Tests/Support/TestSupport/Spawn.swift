package import Glibc

/// Starts a program, and returns its id. The caller reaps it.
///
/// The child gets no descriptor but its input and its two outputs. If it held a socket of another
/// test, that test's peer would never see the socket close. With `group` 0, the child leads a new
/// process group.
///
/// Foundation's `Process` would not do. It reads past a buffer when it lists more than a thousand
/// open files, and AddressSanitizer then ends the tests.
package func spawn(
    _ program: String, _ arguments: [String], environment: [String] = [],
    input: String = "/dev/null", output: Int32, errors: Int32, group: pid_t = 0
) throws -> pid_t {
    var actions = unsafe posix_spawn_file_actions_t()
    unsafe posix_spawn_file_actions_init(&actions)
    defer { unsafe posix_spawn_file_actions_destroy(&actions) }
    unsafe posix_spawn_file_actions_addopen(&actions, 0, input, O_RDWR | O_NOCTTY, 0)
    unsafe posix_spawn_file_actions_adddup2(&actions, output, 1)
    unsafe posix_spawn_file_actions_adddup2(&actions, errors, 2)
    try unsafe closeDescriptors(from: 3, in: &actions)
    var attributes = posix_spawnattr_t()
    unsafe posix_spawnattr_init(&attributes)
    defer { unsafe posix_spawnattr_destroy(&attributes) }
    // Signals as a shell would leave them, whatever the test runner blocks or ignores.
    var none = sigset_t()
    unsafe sigemptyset(&none)
    unsafe posix_spawnattr_setsigmask(&attributes, &none)
    var standard = sigset_t()
    unsafe sigemptyset(&standard)
    for number in [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGPIPE, SIGCHLD] {
        unsafe sigaddset(&standard, number)
    }
    unsafe posix_spawnattr_setsigdefault(&attributes, &standard)
    unsafe posix_spawnattr_setpgroup(&attributes, group)
    let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP
    unsafe posix_spawnattr_setflags(&attributes, Int16(flags))
    var words = unsafe ([program] + arguments).map { unsafe strdup($0) } + [nil]
    var variables = unsafe environment.map { unsafe strdup($0) } + [nil]
    defer {
        unsafe words.forEach { unsafe free($0) }
        unsafe variables.forEach { unsafe free($0) }
    }
    var id: pid_t = 0
    let code = unsafe posix_spawn(&id, program, &actions, &attributes, &words, &variables)
    guard code == 0 else { throw Failure("\(program) does not start: errno \(code)") }
    return id
}

private func closeDescriptors(
    from first: Int32, in actions: UnsafeMutablePointer<posix_spawn_file_actions_t>
) throws {
    // The function is not in the module map of glibc.
    typealias Add = @convention(c) (UnsafeMutableRawPointer, Int32) -> Int32
    guard let symbol = unsafe dlsym(nil, "posix_spawn_file_actions_addclosefrom_np") else {
        throw Failure("the tests need glibc 2.34 or later")
    }
    let code = unsafe unsafeBitCast(symbol, to: Add.self)(actions, first)
    guard code == 0 else { throw Failure("the child would keep descriptors: errno \(code)") }
}
