import DiscoveryCore
import DiscoveryPlatform
import Foundation
import TestSupport
import Testing

@testable import DiscoveryServer
@testable import DiscoveryStore

@Suite struct DefaultFolderTests {
    private static let own = "dev@0.0.0.0_7171"
    private let home: TemporaryFolder

    init() throws { home = try TemporaryFolder() }

    @discardableResult private func store(_ name: String) throws -> Store {
        try Store(folder: home.path(of: name)) { _ in }
    }

    /// Returns the names in the home afterwards.
    private func prepare(isAlone: Bool = true, below: String = "") throws -> Set<String> {
        let listen = ServerAddress(host: "0.0.0.0", port: 7171)
        try DefaultFolder(home: home.path + below, env: "dev", listen: listen, isAlone: isAlone)
            .prepare(clusterName: "", logger: silentLogger)
        return Set(try FileManager.default.contentsOfDirectory(atPath: home.path))
    }

    @Test func `only the unused folder of the same env and port is taken over`() throws {
        let others = ["dev2@a_7171", "dev@a_17171", "dev@a_7172", "dev@running_7171"]
        for name in others { try store(name) }
        let running = try store("dev@running_7171")
        #expect(try store("dev@a_7171").write(Transaction(time: 5)) == .synced)
        #expect(try prepare() == Set(others + [Self.own]))
        #expect(try store(Self.own).load()?.time == 5)
        withExtendedLifetime(running) {}
    }

    @Test(arguments: [true, false])
    func `a node with a folder or with seeds takes nothing over`(hasFolder: Bool) throws {
        try store("dev@a_7171")
        if hasFolder { try store(Self.own) }
        #expect(try prepare(isAlone: hasFolder) == ["dev@a_7171", Self.own])
    }

    @Test(arguments: [("", false), ("", true), ("east", false)])
    func `the store of a cluster's member is left alone`(name: String, hasKnownPeer: Bool) throws {
        var last = Transaction(time: 5)
        last.label = .init(cluster: name, env: "dev", forgottenUntil: .zero)
        last.label?.hasKnownPeer = hasKnownPeer
        #expect(try store("dev@a_7171").write(last) == .synced)
        #expect(try prepare().contains("dev@a_7171") == (hasKnownPeer || name != ""))
    }

    @Test func `several unused folders are named, and stay as they are`() throws {
        let names = ["dev@a_7171", "dev@b_7171"]
        for name in names { try store(name) }
        let problems = try #require(throws: ConfigurationProblems.self) { try prepare() }
        #expect((names + ["--store"]).allSatisfy { problems.description.contains($0) })
        #expect(try FileManager.default.contentsOfDirectory(atPath: home.path).sorted() == names)
    }

    @Test func `only a node with seeds starts without a folder`() throws {
        // Not even root can make a folder below a file.
        try home.write("file", "")
        #expect(try prepare(isAlone: false, below: "/file") == ["file"])
        #expect(throws: ConfigurationProblems.self) { try prepare(below: "/file") }
    }
}
