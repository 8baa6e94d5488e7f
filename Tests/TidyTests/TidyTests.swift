import Testing

/// The repository's own rules, held against every file in it.
@Suite struct TidyTests {
    @Test func `lines are short enough to read`() throws {
        try check(Rules.length)
    }

    @Test func `modules import only what their place allows`() throws {
        try check(Rules.imports)
    }

    @Test func `Core reads no clock, draws no lots and waits for nobody`() throws {
        try check(Rules.purity)
    }

    @Test func `the folders of Core use one another in one direction`() throws {
        report(CoreRules.layers(try SourceTree.files()))
    }

    @Test func `the state of a part is used only in its own folder`() throws {
        report(CoreRules.walls(try SourceTree.files()))
    }

    @Test func `the main path of Core names no rule of Consul or Eureka`() throws {
        let files = try SourceTree.files()
        #expect(Set(files.map(\.path)).isSuperset(of: CoreRules.mainPath))
        report(CoreRules.protocols(files))
    }

    @Test func `each suite of Core compiles without the others`() throws {
        try check(Rules.sharing)
    }

    @Test func `nothing is left for later and no error is waved away`() throws {
        try check(Rules.debt)
    }

    @Test func `no path of somebody's machine is written down`() throws {
        try check(Rules.places)
    }

    @Test func `every file is of use`() throws {
        let files = try SourceTree.files()
        report(TreeRules.empty(files) + TreeRules.unreferenced(files))
    }

    @Test func `the program in the documents is the one that is compiled`() throws {
        let files = try SourceTree.files()
        let program = try #require(files.first { $0.path == "Tests/Examples/Client/Shop.swift" })
        // The documents leave out the condition on the trait.
        let block = ["```swift"] + program.lines.filter { !$0.hasPrefix("#") } + ["```"]
        for path in ["docs/guides/swift.md", "docs/zh/clients.md"] {
            let document = try #require(files.first { $0.path == path })
            #expect(document.lines.firstRange(of: block) != nil, "\(path) has another one")
        }
    }

    @Test func `every link in the documents leads somewhere`() throws {
        report(LinkRules.broken(try SourceTree.files(), exists: SourceTree.exists))
    }

    @Test func `every page that the program, the alerts or the package names exists`() throws {
        report(LinkRules.missingPages(try SourceTree.files()))
    }

    @Test func `every symbolic link leads to a file`() throws {
        let links = try SourceTree.symbolicLinks()
        #expect(links.contains("Tests/Fuzz/Template.swift"))
        #expect(links.filter { !SourceTree.exists($0) } == [])
    }

    @Test func `every mutation still has its text to break, once`() throws {
        report(TreeRules.mutations(try SourceTree.files()))
    }

    private func check(_ rule: (SourceFile) -> [Violation]) throws {
        let files = try SourceTree.files()
        #expect(files.contains { $0.path == "Package.swift" })
        report(files.flatMap(rule))
    }

    private func report(_ violations: [Violation]) {
        for violation in violations { Issue.record("\(violation)") }
    }
}
