import DiscoveryCommandLine
import DiscoveryPlatform
import DiscoveryServer
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryCommands
@testable import ProcessSupport

extension SideBySideTests {
    /// The registration of a program that `discovery run` runs, as the thread of its signals
    /// sees it.
    @Suite(.timeLimit(.minutes(5))) struct RegistrarTests {
        /// Registers a program that listens at `address`.
        private func makeRegistrar(
            _ address: String, at nodes: [String], zone: [String] = ["--zone", "z"],
            renewMilliseconds: Int = 30_000, callSeconds: Int = 60
        ) throws -> Registrar {
            let words =
                ["demo.app", "h", "--env", "dev"] + zone + [
                    "--addr", "http://\(address)", "--shared-port", "--", "true",
                ]
            return try Registrar(
                try #require(RunCommand.parseAsRoot(words) as? RunCommand),
                try RegistryConnection(try nodes.map { try #require(ServerAddress($0)) }),
                renewMilliseconds: renewMilliseconds, callSeconds: callSeconds)
        }

        private func unreachable() throws -> Registrar {
            let port = try ReservedPort()
            return try makeRegistrar("127.0.0.1:1", at: [port.address])
        }

        /// First before the signal is passed on, then when the program has ended.
        @Test func `a second deregistration does not wait for its time-out`() throws {
            let registered = try unreachable()
            registered.begin()
            for _ in 0..<2 { #expect(seconds { registered.cancel(within: 60) } < 60) }
        }

        @Test func `where nothing was registered nobody is waited for`() throws {
            let registered = try unreachable()
            registered.begin()
            let waited = seconds {
                #expect(!registered.setWaiting(within: 60))
                registered.cancel(within: 60)
            }
            #expect(waited < 60)
        }

        /// Defect: the program did not start while no node answered.
        @Test func `the zone is asked for again until a node answers`() throws {
            let node = try BilibiliPeer()
            let asked = Mutex(0)
            node.answer { request in
                guard request.route == "nodes" else { return nil }
                let number = asked.withLock {
                    $0 += 1
                    return $0
                }
                return number < 3
                    ? #"{"code":-500,"message":"-500","ttl":1}"#
                    : #"{"code":0,"data":[{"addr":"a:1","status":0,"zone":"sh007"}]}"#
            }
            // The program may listen anywhere.
            let registered = try makeRegistrar(node.address, at: [node.address], zone: [])
            registered.begin()
            #expect(eventually(within: 20) { !node.writes().isEmpty })
            #expect(node.writes().first?["zone"] == ["sh007"])
            registered.cancel(within: 60)
        }

        @Test func `it is renewed, and registered again if the registry has lost it`() throws {
            let node = try BilibiliPeer()
            let renewals = Mutex(0)
            node.answer { request in
                guard request.route == "renew" else { return nil }
                let number = renewals.withLock {
                    $0 += 1
                    return $0
                }
                return number == 2
                    ? #"{"code":-404,"message":"-404","ttl":1}"# : nil
            }
            let registered = try makeRegistrar(
                node.address, at: [node.address], renewMilliseconds: 20)
            registered.begin()
            #expect(eventually { node.writes().count >= 6 })
            #expect(seconds { registered.cancel(within: 60) } < 60)
            let routes = node.writes().map(\.route)
            #expect(
                routes.prefix(6) == ["register", "renew", "renew", "register", "renew", "renew"])
            #expect(routes.last == "cancel" && routes.count { $0 == "register" } == 2)
        }

        /// A node that hangs has its second, and the other one is told in time.
        @Test func `the end is told to a second node while the first one hangs`() throws {
            let (first, second) = (try BilibiliPeer(), try BilibiliPeer())
            let registered = try makeRegistrar(
                first.address, at: [first.address, second.address], callSeconds: 3)
            registered.begin()
            #expect(eventually { first.writes().map(\.route) == ["register"] })
            first.stopAnswering()
            #expect(registered.setWaiting(within: registered.answerSeconds))
            registered.cancel(within: registered.answerSeconds)
            #expect(second.writes().map(\.route) == ["renew", "set", "renew", "cancel"])
        }
    }

    @Suite(.serialized) struct SignalTests {
        @Test func `a signal that somebody wants ignored is known to be`() {
            // Nobody sends it, and nobody does anything about it.
            let number = SIGURG
            #expect(!Signals.isIgnored(number))
            signal(number, SIG_IGN)
            #expect(Signals.isIgnored(number))
            signal(number, SIG_DFL)
            #expect(!Signals.isIgnored(number))
        }
    }
}
