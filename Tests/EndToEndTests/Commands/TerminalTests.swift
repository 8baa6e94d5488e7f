import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// SIGHUP reloads a program while its terminal is there, and ends it when that is gone.
    @Suite(.serialized) struct TerminalTests {
        private static let serve = ["serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"]
        private static let environment = ["PATH": "/usr/bin:/bin"]

        private func startNode() throws -> Terminal {
            let terminal = try Terminal(
                try ChildProcess.discovery(), Self.serve, environment: Self.environment)
            try #require(eventually { terminal.child.errors.text.contains("listening on") })
            return terminal
        }

        /// Hangs up on a shell, which then becomes the program by `script`.
        private func hangUp(
            before words: [String], _ script: String, flags: [String] = []
        ) throws -> ChildProcess {
            let terminal = try Terminal(
                "/usr/bin/env",
                flags + ["bash", "-c", script, "bash", try ChildProcess.discovery()] + words,
                environment: Self.environment)
            try #require(eventually { terminal.child.errors.text.contains("waiting") })
            terminal.hangUp()
            return terminal.child
        }

        /// The program finds its terminal gone and SIGHUP pending, as after a hang-up that comes
        /// while it starts.
        private func startDuringHangUp(_ words: [String]) throws -> ChildProcess {
            let script = """
                echo waiting >&2
                until grep -q 'ShdPnd.*[13579bdf]$' /proc/$$/status; do read line; done
                exec "$@"
                """
            return try hangUp(before: words, script, flags: ["--block-signal=HUP"])
        }

        /// Defect: the node went on where nobody saw it, and kept its port and its store.
        @Test func `a node ends with the terminal in which it was started`() throws {
            let terminal = try startNode()
            terminal.hangUp()
            #expect(terminal.child.waitForEnd(within: 20) == .exited(0))
        }

        @Test func `a node in a terminal reloads on SIGHUP`() throws {
            let terminal = try startNode()
            terminal.child.send(SIGHUP)
            #expect(eventually { terminal.child.errors.text.contains("no configuration file") })
            #expect(!terminal.child.errors.text.contains("stopping"))
            withExtendedLifetime(terminal) {}
        }

        @Test func `a node ends if its terminal goes while it starts`() throws {
            #expect(try startDuringHangUp(Self.serve).waitForEnd(within: 20) == .exited(0))
        }

        /// As in a restart loop that has outlived its login.
        @Test func `a node that starts after its terminal has gone reloads on SIGHUP`() throws {
            let script = """
                trap 'gone=1' HUP; echo waiting >&2
                until [ "$gone" ]; do read line; done
                exec "$@"
                """
            let node = try hangUp(before: Self.serve, script)
            try #require(eventually { node.errors.text.contains("listening on") })
            node.send(SIGHUP)
            #expect(eventually { node.errors.text.contains("no configuration file") })
        }

        @Test func `watch ends if its terminal goes while it starts`() throws {
            let (node, folder) = (try NodeProcess(), try TemporaryFolder())
            try folder.write("in", "{{each demo.app}}\n{{host}}\n{{end}}")
            let watch = try startDuringHangUp(
                ["watch", "demo.app", "--server", "127.0.0.1:\(node.port)"]
                    + ["--template", folder.path(of: "in"), "--output", folder.path(of: "out")]
                    + Command.place)
            #expect(watch.waitForEnd(within: 20) == .killed(signal: SIGHUP))
            withExtendedLifetime((node, folder)) {}
        }
    }
}
