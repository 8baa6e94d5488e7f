import Foundation
import TestSupport

@testable import ProcessSupport

/// A copy of a release's folder of `init`: two machines in two zones, with TLS and enforced ACLs.
final class ReleasedCluster {
    static let machines = ["127.0.0.1", "127.0.0.2"]

    private let copy: TemporaryFolder
    /// By the port that the files name.
    private let ports: [String: ReservedPort]
    private var nodes: [String: ChildProcess] = [:]

    var folder: String { copy.path(of: "cluster") }

    init(_ release: String) throws {
        copy = try TemporaryFolder()
        ports = try ["7171": ReservedPort(), "7172": ReservedPort(), "7443": ReservedPort()]
        let files = FileManager.default
        try files.copyItem(atPath: Released.fixture("\(release)/init").path, toPath: folder)
        // Git does not keep the modes that `init` has given.
        for name in try files.subpathsOfDirectory(atPath: folder)
        where [".key", ".token", "operator.env"].contains(where: name.hasSuffix) {
            try files.setAttributes([.posixPermissions: 0o600], ofItemAtPath: "\(folder)/\(name)")
        }
    }

    func text(_ name: String) -> String { copy.text("cluster/\(name)") }

    /// Replaces the machine's node. The free ports go into a second file, or `init` sees an edit.
    func start(_ machine: String, program: String? = nil) throws {
        nodes[machine]?.send(SIGTERM)
        _ = nodes[machine]?.waitForEnd(within: 20)
        let settings = ports.reduce(text("\(machine)/discovery.toml")) {
            $0.replacing(":\($1.key)\"", with: ":\($1.value.number)\"")
        }
        try copy.write("cluster/\(machine)/running.toml", settings)
        nodes[machine] = try ChildProcess(
            program ?? ChildProcess.discovery(),
            ["serve", "--config", "\(folder)/\(machine)/running.toml"])
    }

    /// Runs a command against the machine's node, with the token of a principal.
    func run(_ line: String, at machine: String, as principal: String? = "operator") throws
        -> FinishedCommand
    {
        let variables = [
            "DISCOVERY_NODES": "https://\(machine):\(ports["7443"]?.number ?? 0)",
            "DISCOVERY_TOKEN": principal.map { "test-only-\($0)-token" } ?? "",
            "DISCOVERY_CA": "\(folder)/ca.crt", "DEPLOY_ENV": "dev", "ZONE": "sh001",
        ]
        return try FinishedCommand(line.split(separator: " ").map(String.init), variables)
    }

    /// Throws unless the cluster becomes healthy, and a team's write at each node reaches both.
    func checkReplication(of app: String) throws {
        func require(_ line: String, at machine: String, shows text: String) throws {
            if try eventually(within: 30, { try run(line, at: machine).output.contains(text) }) {
                return
            }
            let logs = nodes.values.map(\.errors.text).joined()
            throw Failure("\(line): \(try run(line, at: machine).errors)\(logs)")
        }
        try require("upgrade-check --count 2", at: Self.machines[0], shows: "are healthy")
        for writer in Self.machines {
            let line = "register \(app) at-\(writer) --addr http://\(writer):1 --lease 1h"
            let written = try run(line, at: writer, as: "shop")
            if written.code != 0 { throw Failure(written.errors) }
            for reader in Self.machines {
                try require("fetch \(app) --json", at: reader, shows: "at-\(writer)")
            }
        }
    }
}
