import Testing

@Suite struct CoreRulesTests {
    private func file(_ path: String, _ text: String) -> SourceFile {
        SourceFile(path: "\(CoreRules.root)/\(path)", text: text)
    }

    @Test func `a folder may name the types of earlier ones only`() {
        let files = [
            file("State/A.swift", "struct A {\n    var b: B\n    // B\n    var c: A.B\n}"),
            file("Watch/B.swift", "package struct B {\n    var a: A\n}"),
            file("C.swift", "struct C {}"),
        ]
        let found = CoreRules.layers(files).map {
            "\($0.path.split(separator: "/").last ?? ""):\($0.line)"
        }
        #expect(found == ["A.swift:2", "C.swift:0"])
    }

    @Test func `the main path reaches the rules of Consul and Eureka only by their occasions`() {
        let use =
            "follow()\nremoveMoved()\nMachines()\nprotocolRules.ids\nprotocolRules.derive()\nhide()"
        let files = [
            file("ConsulAndEureka/Machines.swift", "struct Machines {}"),
            file(
                "ConsulAndEureka/ProtocolRules.swift", "struct ProtocolRules {\n    var ids: I\n}"),
            file("ConsulAndEureka/Node+ProtocolRules.swift", "    func follow()"),
            file(
                "ConsulAndEureka/Node+Moves.swift",
                "    func removeMoved()\n    private func hide()"),
            file("Node/Node+Merge.swift", use), file("Node/Node+Reports.swift", use),
        ]
        #expect(CoreRules.protocols(files).map(\.line) == [2, 3, 4])
    }

    @Test func `only its own folder may reach into a part`() {
        let state = "struct P {\n    var peers = 0\n    var count: Int { peers }\n}"
        let use = "cluster.count\ncluster.peers += 1\ncluster.peersMax"
        let files =
            CoreRules.parts.map { file($0.file, state) }
            + [file("Node/N.swift", use), file("Cluster/O.swift", use)]
        let found = CoreRules.walls(files)
        #expect(found.map(\.line) == [2] && found.allSatisfy { $0.path.hasSuffix("N.swift") })
    }
}
