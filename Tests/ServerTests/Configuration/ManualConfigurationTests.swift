import TestSupport
import Testing

@testable import DiscoveryPlatform
@testable import DiscoveryServer

/// The keys in the manual, and the comments of config/discovery.toml, from which its reference is
/// generated. `ConfigurationTests` check that this file has every key with its default.
@Suite struct ManualConfigurationTests {
    private let defaults: Configuration.Loaded

    init() throws { defaults = try Samples.load(Samples.least) }

    /// The comment above each key. That of the table `[zones]` stands for its entries.
    private func comments() throws -> [String: String] {
        var (table, comment, comments) = ("", "", [String: String]())
        let text = try ManualPage("config/discovery.toml").text
        for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
            if let name = line.wholeMatch(of: /\[(\w+)\]/)?.1 {
                table = "\(name)."
                comments[String(name)] = comment
            } else if let key = line.wholeMatch(of: /(?:# )?(\w+) = (?:\[.*\]|".*"|\w+)/)?.1 {
                comments[table + key] = comment
            } else if line.hasPrefix("#") {
                comment += line.dropFirst()
                continue
            }
            comment = ""
        }
        return comments.filter { defaults.knownKeys.contains($0.key) }
    }

    @Test func `every key that the manual names exists`() throws {
        let tables = Set(defaults.knownKeys.map { $0.prefix { $0 != "." } })
        let known = defaults.knownKeys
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
        let variables = ["DISCOVERY_TOKEN": "0123456789abcdef", "ZONE": "z", "DEPLOY_ENV": "e"]
        var machine = Samples.machine
        machine.filesMax = 1 << 20
        var count = 0
        for page in try ManualPage.all() {
            for block in page.blocks where block.language == "toml" {
                #expect(throws: Never.self, "\(page.path)") {
                    if block.text.contains("\nwrite = ") {
                        let hash = String(repeating: "0", count: 60)
                        let text = block.text.replacing("…", with: hash)
                        _ = try Principals(try ConfigurationFile(path: "auth.toml", text: text))
                    } else {
                        _ = try Samples.load(block.text, environment: variables, machine: machine)
                    }
                }
                count += 1
            }
        }
        #expect(count > 3)
    }

    @Test func `the comments say which keys a reload applies`() throws {
        let marked = try comments().filter { $0.value.hasSuffix(" Reloadable.") }.keys
        let changeable = SettingsReloader.changeable.union(defaults.configuration.protocols.keys)
        #expect(Set(marked) == changeable.union(["nodes", "zones"]))
    }

    @Test func `a key accepts the range that its comment names, and nothing beyond`() throws {
        var machine = Samples.machine
        machine.filesMax = 1 << 20
        var count = 0
        for (key, comment) in try comments() {
            guard let range = comment.firstMatch(of: /From (\d+) to (\d+)/) else { continue }
            let (low, high) = (try #require(Int(range.1)), try #require(Int(range.2)))
            let accepted = try [low - 1, low, high, high + 1].filter { value in
                let text = "\(key) = \(value)\n" + Samples.least
                guard Samples.complaint(about: text, machine: machine).isEmpty else { return false }
                // A value that only an earlier release allowed is replaced, with a warning.
                return try Samples.load(text, machine: machine).effective.contains {
                    $0.key == key && $0.value == "\(value)"
                }
            }
            #expect(accepted == [low, high], "\(key)")
            count += 1
        }
        #expect(count > 20)
    }
}
