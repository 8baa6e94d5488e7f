internal import DiscoveryCommandLine
internal import DiscoveryPlatform
import Glibc

/// `discovery run … -- PROGRAM ARGS`: registers a program that knows nothing of the registry.
struct RunCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run a program, and keep it registered for as long as it runs.",
        discussion: """
            Use this command for a program that does not register itself. The command starts the \
            program, waits until its port accepts connections, registers it and renews the \
            registration. While the port refuses connections, the status of the instance is \
            waiting. When the program ends, the instance is deregistered at once, unless another \
            program has registered under the same name in the meantime.

            Without a hostname and the variable HOSTNAME, the instance is named MACHINE:PORT, with \
            the port of its first address.

            To stop the program, send SIGTERM, SIGINT or SIGQUIT to discovery run. First the \
            status of the instance is set to waiting, so that consumers stop calling it. After \
            --grace, or at a second signal, the instance is deregistered and the program gets the \
            signal. If the registry does not respond, the stop is delayed by up to six seconds, \
            plus six seconds for each node.

            Ctrl-C reaches the program directly, so the instance is deregistered at once. SIGHUP, \
            SIGUSR1 and SIGUSR2 are passed on to the program. If discovery run is killed, the \
            program gets SIGTERM.

            EXAMPLE
              $ discovery run demo.hello --addr http://127.0.0.1:8080 -- \\
                  python3 -m http.server -b 127.0.0.1 8080

            EXIT CODES
              the code of the program, or 128 plus the number of the signal that ended it
              4 the program cannot be started, or a setting is wrong   64 wrong usage
            """)

    @OptionGroup var instance: InstanceOptions

    @Option(
        "http://host:port",
        """
        Address of the program with its scheme. Repeat the flag for each address. The program \
        is registered as soon as the first address accepts connections.
        """)
    var addr: [String]

    @OptionGroup var registration: RegistrationOptions

    @Flag("Connect to the program's port every second.") var watch = true

    @Flag("Register the program even if another process, such as a proxy, owns its port.")
    var sharedPort = false

    @Option(
        "time",
        """
        How long the program runs on after it is taken out of traffic, like 500ms, 2s or 1m.
        """)
    var grace = TimeArgument(milliseconds: 1_000)

    @OptionGroup var nodes: NodeOptions

    @Argument(
        "program", "The program to run and its arguments, after --.", parsing: .postTerminator)
    var program: [String]

    func validate() throws {
        if program.isEmpty { throw ValidationError("Give the program to run after --.") }
        try Pair.check(registration.meta)
        try instance.checkNewName()
        try grace.check("--grace", in: 0...600_000)
    }

    func carryOut() throws(CommandFailure) {
        // Before the first thread starts, so that all threads leave these signals to this one.
        let signals = SignalQueue()
        let registry = try RegistryConnection(try nodes.addresses, isSidecar: true)
        let registrar = try Registrar(self, registry)
        let child = try ChildProgram(program)
        try child.endWithThisProcess()
        registrar.begin()
        let code = follow(child, registrar, signals)
        registrar.cancel(within: registrar.answerSeconds)
        if code != 0 { throw .ended(code) }
    }

    /// A program that still runs so long after Ctrl-C is not about to end.
    private static let surviveNanoseconds: UInt64 = 10_000_000_000

    /// Handles signals until the child has ended. Returns its exit code.
    private func follow(
        _ child: ChildProgram, _ registrar: Registrar, _ signals: SignalQueue
    ) -> Int32 {
        var isLeaving = false
        /// When to print that the program still runs, though it is not registered.
        var survivesAt: UInt64?
        while true {
            let signal = signals.next(before: survivesAt)
            if let code = child.reap() {
                // After another signal, somebody has asked for the end.
                if code != 0, !isLeaving, signal?.number == SIGCHLD {
                    StandardStream.error.write(
                        line: "discovery run: the program has ended with exit code \(code)")
                }
                return code
            }
            guard let signal else {
                if let time = survivesAt, Clocks.monotonic >= time {
                    survivesAt = nil
                    StandardStream.error.write(
                        line: "discovery run: the program still runs, but its registration is not "
                            + "renewed any more; restart the program to register it again")
                }
                continue
            }
            switch signal.number {
            case SIGTERM, SIGINT, SIGQUIT:
                if isLeaving {
                    if !signal.isFromTerminal { kill(child.id, signal.number) }
                    continue
                }
                isLeaving = true
                if signal.isFromTerminal {
                    // The program has got the signal from the terminal too, so it is about to end.
                    registrar.beginCancel()
                    survivesAt = Clocks.monotonic + RunCommand.surviveNanoseconds
                    continue
                }
                if let code = withdraw(child, registrar, signals) { return code }
                registrar.cancel(within: registrar.answerSeconds)
                kill(child.id, signal.number)
            default: passOn(signal, to: child)
            }
        }
    }

    private func passOn(_ signal: SignalQueue.Signal, to child: ChildProgram) {
        // A terminal that hangs up signals only the leader of its session, which may be this
        // program.
        if [SIGHUP, SIGUSR1, SIGUSR2].contains(signal.number) { kill(child.id, signal.number) }
    }

    /// Gives consumers time to leave the program. Returns the exit code if the child ends
    /// meanwhile.
    private func withdraw(
        _ child: ChildProgram, _ registrar: Registrar, _ signals: SignalQueue
    ) -> Int32? {
        // If the registry has not taken it out of traffic, consumers do not leave: waiting is
        // useless.
        guard registrar.setWaiting(within: registrar.answerSeconds) else { return nil }
        let end = Clocks.monotonic + UInt64(grace.milliseconds) * 1_000_000
        while let signal = signals.next(before: end) {
            if let code = child.reap() { return code }
            if [SIGTERM, SIGINT, SIGQUIT].contains(signal.number) { return nil }
            passOn(signal, to: child)
        }
        return child.reap()
    }
}
