/// A place that breaks a rule, and what to do about it.
struct Violation: Sendable, Equatable, CustomStringConvertible {
    var path: String
    /// From 1; 0 for the file as a whole.
    var line: Int
    var remedy: String

    var description: String { "\(path):\(line): \(remedy)" }
}

/// The repository's own rules about single files. Each is a pure function of the file.
enum Rules {
    static let columnsMax = 100

    /// Core is a function of its inputs: what reads a clock, waits, draws lots or prints stays
    /// outside, and so does arithmetic that two machines might round differently.
    static let wordsBannedInCore = [
        "Date", "Clock", "ContinuousClock", "SuspendingClock", "Task", "async", "await", "print",
        "unsafe", "Hasher", "Float", "Double",
    ]

    /// All that each of these folders may import.
    static let pureFolders = [
        "Model": [], "JSONAndForms": ["DiscoveryModel"], "Core": ["DiscoveryModel"], "Filter": [],
        "ClientRules": ["DiscoveryModel", "DiscoveryJSONAndForms"],
    ]

    static let protocols = [
        "NativeAPI", "Consul", "Dashboard", "DNS", "Envoy", "Eureka", "PrometheusTargets",
    ]

    static func length(_ file: SourceFile) -> [Violation] {
        var violations: [Violation] = []
        // Recorded bytes and tables in prose cannot be wrapped.
        let isExempt =
            [".md", ".json", ".jsonl"].contains(where: file.path.hasSuffix)
            || file.path.contains("/Fixtures/")
        for (index, line) in file.lines.enumerated() where !isExempt && line.count > columnsMax {
            // swift-format checks the columns of code, but not those of comments and strings.
            if file.isSwift, file.code.dropFirst(index).first == line { continue }
            violations.append(
                Violation(
                    path: file.path, line: index + 1,
                    remedy: "\(line.count) columns: wrap the line at \(columnsMax)"))
        }
        return violations
    }

    static func imports(_ file: SourceFile) -> [Violation] {
        guard file.isSwift, file.isUnder("Sources") else { return [] }
        return matches(file) { code in
            guard let module = importedModule(code) else { return nil }
            for (folder, allowed) in pureFolders
            where file.isUnder("Sources/Discovery/\(folder)") && !allowed.contains(module) {
                return "\(folder) is pure: pass in what \(module) would give"
            }
            if file.isUnder("Sources/Discovery/Client"), module.hasPrefix("Discovery"),
                !["DiscoveryModel", "DiscoveryJSONAndForms", "DiscoveryClientRules"].contains(
                    module)
            {
                return "the library compiles no server: move what it needs to Model or Text"
            }
            if module == "CLibevent", !file.isUnder("Sources/Discovery/HTTP") {
                return "only Sources/Discovery/HTTP may import CLibevent: ask HTTP for it"
            }
            // SwiftPM lets a target import a module that it does not depend on, once that is built.
            if module == "DiscoveryServer", !file.isUnder("Sources/Discovery/Program") {
                return "only Sources/Discovery/Program may import the server: move it to Shared"
            }
            if protocols.contains(where: { module == "Discovery\($0)" }),
                !file.isUnder("Sources/Discovery/Protocols"), file.name != "Protocols.swift",
                !file.isUnder("Sources/Discovery/Commands/Import/Mirror"),
                !file.isUnder("Sources/Discovery/Commands/Sidecars/Forward")
            {
                return
                    "only Protocols.swift, the mirror and forward name a protocol: use the gateway"
            }
            // The rest of Foundation brings 40 MB of Unicode tables.
            if module.hasPrefix("Foundation"), module != "FoundationEssentials" {
                return "\(module) is large and slow to start: import FoundationEssentials"
            }
            return nil
        }
    }

    static func purity(_ file: SourceFile) -> [Violation] {
        let folders = ["Sources/Discovery/Core", "Sources/Discovery/Model"]
        guard file.isSwift, folders.contains(where: file.isUnder) else { return [] }
        return matches(file) { line in
            // `hash(into:)` is given a hasher, and draws no seed. A step is given its time.
            let code = line.replacing("hasher: inout Hasher", with: "").replacing(
                "step.now", with: "")
            for word in wordsBannedInCore where containsWord(word, in: code) {
                return "\(word) has no place in Core: pass in what it would give"
            }
            if endsWord(".now", in: code) {
                return "Core reads no clock: take the moment as a parameter"
            }
            if code.contains(".random("), !code.contains("using:") {
                return "Core draws no lots of its own: pass a generator with using:"
            }
            return nil
        }
    }

    /// `make test-only` compiles one suite of Core without the files of the other suites.
    static func sharing(_ file: SourceFile) -> [Violation] {
        guard file.isUnder("Tests/CoreTests"), file.name.hasSuffix("Tests.swift") else { return [] }
        var isInExtension = false
        return matches(file) { code in
            if code.first?.isWhitespace == false { isInExtension = code.hasPrefix("extension ") }
            let declaration = code.dropFirst(isInExtension ? 4 : 0)
            let kinds = ["func ", "var ", "let ", "static ", "struct ", "enum ", "final "]
            guard kinds.contains(where: declaration.hasPrefix), !code.hasSuffix("Tests {") else {
                return nil
            }
            return "a suite's file shares nothing: make this private, or move it to another file"
        }
    }

    static func debt(_ file: SourceFile) -> [Violation] {
        // Put together here, so that this file does not break its own rule.
        let notes = ["TO" + "DO", "FIX" + "ME", "XX" + "X"]
        var violations: [Violation] = []
        for (index, line) in file.lines.enumerated() {
            for note in notes where containsWord(note, in: line) {
                violations.append(
                    Violation(
                        path: file.path, line: index + 1,
                        remedy: "\(note): do it now, or leave it out"))
            }
        }
        guard file.isSwift else { return violations }
        return violations
            + matches(file) { code in
                if containsWord("try?", in: code) {
                    return "try? drops an error: handle it"
                }
                if code.contains("@unchecked Sendable") {
                    return "@unchecked Sendable: make it a value, or guard it with a Mutex"
                }
                if file.isUnder("Sources"), containsWord("print", in: code) {
                    return "print: log it, or write it to a StandardStream"
                }
                if code.contains("Mutex<(@" + "Sendable") {
                    return "a function in a Mutex grows with each use: take a CallbackSlot"
                }
                if code.contains("fatalError()") {
                    return "fatalError() says nothing: give it a sentence"
                }
                return nil
            }
    }

    /// Put together here, so that no file writes one down.
    static let machinePlaces = ["tmp", "root", "home"].map { "/\($0)/" }

    static func places(_ file: SourceFile) -> [Violation] {
        guard !file.isUnder("Tests"), !file.isUnder("bench") else { return [] }
        var violations: [Violation] = []
        for (index, line) in file.lines.enumerated() {
            for place in machinePlaces where line.contains(place) {
                violations.append(
                    Violation(
                        path: file.path, line: index + 1,
                        remedy: "\(place) exists on your machine: take the place as a parameter"))
            }
        }
        return violations
    }

    // MARK: Reading code

    private static func matches(
        _ file: SourceFile, remedy: (String) -> String?
    ) -> [Violation] {
        file.code.enumerated().compactMap { index, code in
            remedy(code).map { Violation(path: file.path, line: index + 1, remedy: $0) }
        }
    }

    /// The module that a line imports, however the import is decorated.
    static func importedModule(_ code: String) -> String? {
        let words = code.split { $0 == " " || $0 == "\t" }
        guard let index = words.firstIndex(of: "import"), index + 1 < words.count,
            words[..<index].allSatisfy({ decorations.contains($0) || $0.hasPrefix("@") })
        else { return nil }
        let kinds = ["struct", "class", "enum", "protocol", "func", "var", "let", "typealias"]
        let next = kinds.contains(String(words[index + 1])) ? index + 2 : index + 1
        guard next < words.count else { return nil }
        return words[next].split(separator: ".").first.map(String.init)
    }

    private static let decorations: Set<Substring> = [
        "public", "package", "internal", "fileprivate", "private",
    ]

    static func containsWord(_ word: String, in line: String) -> Bool {
        line.ranges(of: word).contains { range in
            let before = line[..<range.lowerBound].last
            let after = line[range.upperBound...].first
            return !(before.map(isWordCharacter) ?? false) && !(after.map(isWordCharacter) ?? false)
        }
    }

    private static func endsWord(_ word: String, in line: String) -> Bool {
        line.ranges(of: word).contains { range in
            !(line[range.upperBound...].first.map(isWordCharacter) ?? false)
        }
    }

    private static func isWordCharacter(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || character == "_"
    }
}
