import BenchSupport
import Glibc

/// The load generator: runs one command and ends everything it started.
@main
struct BenchLoad {
    /// The most files one process may open.
    private static let openFilesMax: UInt32 = 20_000

    static func main() {
        do {
            let options = try Options(Array(CommandLine.arguments.dropFirst()))
            bench_guard(UInt32(options.limitSeconds), openFilesMax)
            exit(try run(options))
        } catch {
            Console.progress("\(error)")
            exit(1)
        }
    }

    /// The exit status: 1 if a scenario failed. A figure that was not reached is not a failure.
    private static func run(_ options: Options) throws -> Int32 {
        // No `forward` may keep its default state in the home folder.
        let state = try TemporaryFolder()
        defer { withExtendedLifetime(state) {} }
        unsafe setenv("XDG_STATE_HOME", state.path, 1)
        unsafe unsetenv("STATE_DIRECTORY")
        let bench = Bench(options)
        switch options.command {
        case "help", "--help", "-h":
            Console.result(Options.usage)
            return 0
        case "smoke":
            for scenario in Scenario.allCases { _ = try bench.rows(of: scenario) }
            Console.result("smoke: all scenarios gave right answers")
            return 0
        case "train":
            for scenario in Scenario.training { _ = try bench.rows(of: scenario) }
            return 0
        case "versus":
            let machine = Machine(options)
            Console.result(machine.description + "\n\n" + Row.head)
            for row in try bench.withEachEngine({ try $0.versus() }) {
                Console.result(row.markdown)
            }
            Console.result("\n" + machine.noise)
            return 0
        case "pulse":
            try bench.pulse()
            return 0
        case "all":
            return report(Scenario.allCases.filter { $0 != .soak }, bench)
        default:
            guard let scenario = Scenario(rawValue: options.command) else {
                throw BenchError("unknown command \(options.command)\n\(Options.usage)")
            }
            return report([scenario], bench)
        }
    }

    /// Prints one table of all rows. A scenario that failed is a row that says so.
    private static func report(_ scenarios: [Scenario], _ bench: Bench) -> Int32 {
        var status: Int32 = 0
        let machine = Machine(bench.options)
        Console.result(machine.description + "\n\n" + Row.head)
        for scenario in scenarios {
            do {
                for row in try bench.rows(of: scenario) { Console.result(row.markdown) }
            } catch {
                Console.progress("\(scenario.rawValue): \(error)")
                let reason = "\(error)".split(separator: "\n").first.map(String.init) ?? ""
                let row = Row(
                    what: scenario.rawValue, reach: "-", measured: reason, verdict: .failed)
                Console.result(row.markdown)
                status = 1
            }
        }
        Console.result("\n" + machine.noise)
        return status
    }
}

/// What can be measured; the raw value is the command.
enum Scenario: String, CaseIterable {
    case precision, renew, fetch, register, park, wake, scale, loops, mallocs, cluster, store
    case rights, tls, crash, checks, deploy, floods, queue, consul, dns, catalogs,
        streams, evacuation, splits, pods, mirror, forward, visibility, paced, changes, crowd, soak
    case routes, lists, conditional

    /// The compiler optimises for size whatever these leave out.
    static let training: [Scenario] = [
        .renew, .fetch, .register, .wake, .cluster, .store, .rights, .tls, .checks, .deploy, .dns,
        .catalogs, .streams, .evacuation, .paced, .crowd, .lists,
    ]
}

extension Bench {
    func rows(of scenario: Scenario) throws -> [Row] {
        Console.progress("\(scenario.rawValue) ...")
        let start = now()
        defer { Console.progress("  \(decimal(Double(now() - start) / 1e9, places: 1)) s") }
        switch scenario {
        case .precision: return try precision()
        case .renew: return try withEachEngine { try $0.renew() }
        case .paced: return try withEachEngine { try $0.paced() }
        case .fetch: return try withEachEngine { try $0.fetch() }
        case .register: return try withEachEngine { try $0.register() }
        case .park: return try withEachEngine { try $0.park() }
        case .wake: return try withEachEngine { try $0.wake() }
        case .conditional: return try conditional()
        case .lists: return try lists()
        case .scale: return try scale()
        case .loops: return try loops()
        case .mallocs: return try withEachEngine { try $0.mallocs() }
        case .cluster: return try cluster()
        case .crash: return try crash()
        case .checks: return try checks()
        case .deploy: return try deploy()
        case .crowd: return try withEachEngine { try $0.crowd() }
        case .changes: return try changes()
        case .floods: return try floods()
        case .queue: return try queue()
        case .consul: return try consul()
        case .routes: return try consulRoutes()
        case .dns: return try dns()
        case .catalogs: return try catalogs()
        case .streams: return try streams()
        case .evacuation: return try evacuation()
        case .splits: return try splits()
        case .pods: return try importing()
        case .mirror: return try mirroring()
        case .forward: return try forwarding()
        case .visibility: return try visibility()
        case .soak: return try soak()
        case .store: return try store()
        case .rights: return try rights()
        case .tls: return try tls()
        }
    }
}
