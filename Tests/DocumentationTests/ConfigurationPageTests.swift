import DiscoveryCommandLine
import TestSupport
import Testing

@testable import Discovery
@testable import DiscoveryServer
@testable import DiscoveryShared

/// `ConfigurationTests` check the keys and their defaults in config/discovery.toml.
@Suite struct ConfigurationPageTests {
    private let page: ManualPage
    private let defaults: Configuration.Loaded

    init() throws {
        page = try ManualPage("docs/reference/configuration.md")
        defaults = try Defaults.load()
    }

    private func changedKeys(_ loaded: Configuration.Loaded) -> [String] {
        loaded.effective.filter { !defaults.effective.contains($0) }.map(\.key)
    }

    @Test func `the page lists every key once, with its default`() throws {
        let rows = try page.rows(under: "Keys")
        let listed: [String] = rows.flatMap { $0[0].codeSpans }.sorted()
        let known: [String] = Set(defaults.knownKeys).sorted()
        #expect(listed == known)

        // These keys have no default, or one that depends on the machine. Their rows use words.
        let described: Set<String> = [
            "zones", "env.zone", "env.DeployEnv", "env.host", "httpServer.loops",
            "cluster.advertise", "limits.connections_max", "limits.memory_megabytes",
        ]
        for setting in defaults.effective where !described.contains(setting.key) {
            let cells: [String] = rows.filter { $0[0].codeSpans == [setting.key] }.map { $0[1] }
            let expected: [String] = ["`\(setting.value)`"]
            #expect(cells == expected, "\(setting.key)")
        }
    }

    @Test func `every key that the manual names exists`() throws {
        let tables = Set(defaults.knownKeys.map { $0.prefix { $0 != "." } })
        let known = defaults.knownKeys + Aliases.keys.map(\.old) + Aliases.retiredKeys.map(\.key)
        var count = 0
        for page in try ManualPage.all() {
            for span in page.spans {
                guard let match = span.wholeMatch(of: /((\w+)\.\w+)( = .*)?/),
                    tables.contains(match.2), !["envoy.lb", "registry.db"].contains(span)
                else { continue }
                if !known.contains(String(match.1)) { Issue.record("\(page.path): \(span)") }
                count += 1
            }
        }
        #expect(count > 50)
    }

    @Test func `every TOML example in the manual loads`() throws {
        // Enforced ACLs need a cluster token, which the manual keeps out of the file.
        let token = ["DISCOVERY_TOKEN": "0123456789abcdef"]
        var count = 0
        for page in try ManualPage.all() {
            for block in page.blocks where block.language == "toml" {
                #expect(throws: Never.self, "\(page.path)") {
                    if block.text.contains("\nwrite = ") {
                        let hash = String(repeating: "0", count: 60)
                        let text = block.text.replacing("…", with: hash)
                        _ = try Principals(try ConfigurationFile(path: "auth.toml", text: text))
                    } else {
                        let loaded = try Defaults.load(block.text, environment: token)
                        #expect(loaded.deprecations == [])
                    }
                }
                count += 1
            }
        }
        #expect(count > 3)
    }

    @Test func `each flag and variable sets the key in its row`() throws {
        let rows = try page.rows(under: "Flags and variables").map { $0.map(\.codeSpans.first) }
        for row in rows {
            guard let key = row[0] else { continue }
            let value = key.hasSuffix("loops") ? "7" : "10.1.2.3:7"
            if let flag = row[1] {
                let flags = try #require(ServeCommand.parseAsRoot([flag, value]) as? ServeCommand)
                    .flags
                #expect(changedKeys(try Defaults.load(flags: flags)).contains(key), "\(flag)")
            }
            if let variable = row[2] {
                let loaded = try Defaults.load(environment: [variable: "made-up.invalid:7171"])
                #expect(changedKeys(loaded).contains(key), "\(variable)")
            }
        }
        let options = ServeCommand.helpMessage().matches(of: /\n  (--[a-z]+) </)
        #expect(Set(options.map { String($0.1) }) == Set(rows.compactMap { $0[1] }))
    }

    @Test func `the page says which keys take effect at a reload`() throws {
        func keys(_ cell: String) -> [String] {
            cell.codeSpans.flatMap { name -> [String] in
                guard name.hasPrefix("[") else { return [name] }
                let table = String(name.dropFirst().dropLast())
                return defaults.knownKeys.filter { $0 == table || $0.hasPrefix(table + ".") }
            }
        }
        let listed = try page.rows(under: "Reload").flatMap { row in
            let exceptions = row[1].codeSpans
            return keys(row[0]).filter { key in !exceptions.contains { key.hasSuffix(".\($0)") } }
        }
        let changeable = SettingsReloader.changeable.union(defaults.configuration.protocols.keys)
        #expect(Set(listed) == changeable.union(["nodes", "zones"]))
    }
}
