import Foundation
import Testing

@testable import DiscoveryPlatform
@testable import DiscoveryServer

@Suite struct StoreSettingsTests {
    private static let name = "dev@127.0.0.1_7171"

    private func load(_ lines: String = "", _ variables: [String: String] = ["HOME": "/h"]) throws
        -> (store: StoreSettings, shown: String?)
    {
        let loaded = try Samples.load(lines + "\n" + Samples.least, environment: variables)
        let shown = loaded.effective.first { $0.key == "store.folder" }?.value
        return (loaded.configuration.store, shown)
    }

    private func name(_ env: String, _ address: String) throws -> String {
        DefaultFolder.name(env: env, listen: try #require(ServerAddress(address)))
    }

    @Test(arguments: [
        (["STATE_DIRECTORY": "/a:/b", "XDG_STATE_HOME": "/x", "HOME": "/h"], "/a"),
        (["STATE_DIRECTORY": "", "XDG_STATE_HOME": "/x", "HOME": "/h"], "/x/discovery"),
        (["XDG_STATE_HOME": "", "HOME": "/h"], "/h/.local/state/discovery"),
        (["XDG_STATE_HOME": "relative", "HOME": "/h"], "/h/.local/state/discovery"),
    ])
    func `the first variable with an absolute path names the default`(
        variables: [String: String], home: String
    ) throws {
        for line in ["", "store.folder = \"\""] {
            let (store, shown) = try load(line, variables)
            #expect(store.folder == "\(home)/\(Self.name)")
            #expect(shown == "\"\(store.folder)\"")
        }
    }

    @Test(arguments: ["store.folder = \"none\"", "httpServer.addr = \"127.0.0.1:0\""])
    func `none and port 0 mean no store`(line: String) throws {
        let (store, shown) = try load(line)
        #expect(store.folder == "")
        #expect(shown == "\"none\"")
    }

    @Test func `a given folder holds also on port 0`() throws {
        let (store, _) = try load("store.folder = \"./none\"\nhttpServer.addr = \"127.0.0.1:0\"")
        #expect(store.folder == "./none")
    }

    @Test func `without a variable, the home is the account's`() throws {
        let home = FileManager.default.homeDirectory(forUser: NSUserName())?.path ?? ""
        let (store, _) = try load("", [:])
        #expect(store.folder.hasPrefix(home))
        #expect(store.folder.hasSuffix("/.local/state/discovery/\(Self.name)"))
    }

    @Test(arguments: [
        ("", true), (#"nodes = ["127.0.0.1:7171", "localhost:7171"]"#, true),
        (#"nodes = ["127.0.0.1:7171", "127.0.0.2:7171"]"#, false),
        (#"zones.other = ["10.0.0.1:7171"]"#, false),
    ])
    func `a node is alone if it is its only seed`(line: String, isAlone: Bool) throws {
        #expect(try load(line).store.defaultFolder?.isAlone == isAlone)
    }

    /// The node listens on `::` only while the machine has the announced address.
    @Test func `the name does not follow the addresses of the machine`() throws {
        let (store, _) = try load(
            "httpServer.addr = \"0.0.0.0:1\"\ncluster.advertise = \"[2001:db8::9]:1\"")
        #expect(store.folder.hasSuffix("/dev@0.0.0.0_1"))
    }

    @Test func `the names stay as they are released`() throws {
        #expect(try name("prod", ":7171") == "prod@0.0.0.0_7171")
        #expect(try name("../a", "[fe80::1%eth0]:1") == "..%2Fa@fe80%3A%3A1%25eth0_1")
    }

    @Test func `each pair has a file name of its own`() throws {
        let long = String(repeating: "é", count: 127)
        let envs = ["a", "A", "a@b", "a%40b", "a_1", "a/b", ".", "..", long + "1", long + "2"]
        let addresses = [
            "b:1", "b:11", "b_1:1", "[::1]:1", String(repeating: "b", count: 253) + ":1",
        ]
        let names = try envs.flatMap { env in try addresses.map { try name(env, $0) } }
        #expect(Set(names).count == envs.count * addresses.count)
        #expect(names.allSatisfy { $0.utf8.count <= 255 && !$0.contains("/") })
    }
}
