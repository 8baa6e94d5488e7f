import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct ReleasedKeyTests {
    /// What some values need beside them, such as the file for `auth.mode`.
    private static let base = [
        "env.zone": "z1", "env.DeployEnv": "dev", "cluster.token": "0123456789abcdef",
        "auth.file": "f", "tls.listen": "127.0.0.1:7443", "tls.certificate": "f", "tls.key": "f",
        "tls.client_ca": "f",
    ]

    private func load(_ line: String, key: String) throws -> Configuration.Loaded {
        var others = Self.base.filter { $0.key != key }.map { "\($0.key) = \"\($0.value)\"" }
        // The port of a protocol needs the protocol.
        others += ["consul", "envoy", "eureka"].filter { key == "\($0).listen" }
            .map { "\($0).enabled = true" }
        if key == "tls.only" { others.append("tls.peers = true") }
        return try Samples.load((others + [line]).joined(separator: "\n"))
    }

    @Test func `every released key takes its released values`() throws {
        for line in try Released.lines("keys.txt") {
            let key = String(line.prefix { $0 != " " })
            #expect(throws: Never.self, "\(line)") {
                let loaded = try load(line, key: key)
                let isInEffect = loaded.effective.contains {
                    $0.key.filter { $0 != "\"" } == key
                }
                #expect(isInEffect, "\(line)")
            }
        }
    }

    @Test func `every key of bilibili nodes that the release accepted is accepted`() throws {
        for key in try Released.lines("ignored-keys.txt") {
            #expect(try load("\(key) = 1", key: key).ignoredKeys == [key])
        }
    }

    @Test func `the released configuration file loads`() throws {
        let text = try ConfigurationFile.text(path: Released.path("discovery.toml"))
        #expect(try Samples.load(text).configuration.identity.zone == "sh001")
    }

    @Test func `the released ACL file loads`() throws {
        let principals = try Principals(try ConfigurationFile(path: Released.path("auth.toml")))
        #expect(principals.owner(of: Array("test".utf8))?.name == "shop")
    }
}
