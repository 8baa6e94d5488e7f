internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import Synchronization

/// The token and the certificates with which a command calls the nodes. Their files are read again
/// while the command runs, so that a rotation needs no restart.
final class CommandCredentials: Sendable {
    struct Present: Sendable {
        /// Empty: none.
        var token: String
        /// Nil if no node is called over TLS.
        var authorities: TrustedCAs?
    }

    private typealias Text = Result<String, TextFileError>

    private struct State {
        var present: Present
        /// The texts of the files that `present.authorities` was made of.
        var texts: [Text]
        /// Monotonic.
        var nextLook: UInt64 = 0
        /// What was wrong at the last look, and is not told again.
        var problems: [CommandFailure] = []
    }

    private static let lookNanoseconds: UInt64 = 1_000_000_000
    private static let bytesMax = 1 << 24

    private let state: Mutex<State>

    init(for nodes: [ServerAddress]) throws(CommandFailure) {
        let isSecure = nodes.contains(where: \.isSecure)
        let texts = isSecure ? Self.certificateTexts : []
        let present = Present(
            token: try Self.token(), authorities: isSecure ? try Self.authorities() : nil)
        state = Mutex(State(present: present, texts: texts))
    }

    /// At most a second behind the files. A broken file leaves its last content in use.
    var present: Present {
        state.withLock { state in
            if Clocks.monotonic >= state.nextLook { Self.look(&state) }
            return state.present
        }
    }

    /// Ignores SIGHUP. Tools that rotate certificates send it to ask for a reload, and it must not
    /// end the command. `present` notices the new files by itself.
    static let ignoreHangUp: @Sendable () -> Void = {}

    private static func look(_ state: inout State) {
        state.nextLook = Clocks.monotonic + lookNanoseconds
        var problems: [CommandFailure] = []
        do {
            let token = try token()
            if token != state.present.token {
                StandardStream.error.write(line: "the token was read again, and has changed")
            }
            state.present.token = token
        } catch {
            problems.append(error)
        }
        if state.present.authorities != nil, case let texts = certificateTexts, texts != state.texts
        {
            do {
                (state.present.authorities, state.texts) = (try authorities(), texts)
                StandardStream.error.write(line: "the certificates were read again")
            } catch {
                problems.append(error)
            }
        }
        for problem in problems where !state.problems.contains(problem) {
            CommandOutput.note("warning: \(problem); the last usable content stays in use")
        }
        state.problems = problems
    }

    /// Empty if there is none.
    static func token() throws(CommandFailure) -> String {
        let given = Secret.text(Environment["DISCOVERY_TOKEN"] ?? "", name: "DISCOVERY_TOKEN")
        guard let path = Environment["DISCOVERY_TOKEN_FILE"] else { return try given.read() }
        do { return try Secret.file(path).read() } catch {
            throw .broken("DISCOVERY_TOKEN_FILE: \(error)")
        }
    }

    private static var certificateTexts: [Text] {
        ["DISCOVERY_CA", "DISCOVERY_CERT", "DISCOVERY_KEY"].compactMap { Environment[$0] }.map {
            path in
            Text { () throws(TextFileError) in try TextFile.read(path, bytesMax: bytesMax) }
        }
    }

    private static func authorities() throws(CommandFailure) -> TrustedCAs {
        let authorities: TrustedCAs
        do throws(TLSProblem) {
            let own = Environment["DISCOVERY_CERT"].map { ($0, Environment["DISCOVERY_KEY"] ?? $0) }
            authorities = try TrustedCAs(file: Environment["DISCOVERY_CA"], own: own)
        } catch {
            throw .broken("DISCOVERY_CA, DISCOVERY_CERT or DISCOVERY_KEY: \(error)")
        }
        if let problem = authorities.ownValidity?.problem {
            throw .broken("DISCOVERY_CERT: \(problem)")
        }
        return authorities
    }
}
