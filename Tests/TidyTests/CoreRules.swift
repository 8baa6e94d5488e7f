/// The walls within Core, which is one module so that its hot paths can be inlined.
enum CoreRules {
    static let root = "Sources/Discovery/Core"

    /// A folder may use only those before it.
    static let folders = [
        "Support", "State", "Views", "Traffic", "Messages", "Registry", "ConsulAndEureka",
        "Bilibili", "Leases", "Health", "Records", "Watch", "Cluster", "Persistence", "Events",
        "Consumers", "Node",
    ]

    /// Two folders have all of their subject, so some of their files are of other layers.
    private static let otherLayers = [
        (prefix: "Traffic/Node+", layer: "Node"), (prefix: "Traffic/Registry+", layer: "Registry"),
        (prefix: "Traffic/Traffic.swift", layer: "Registry"),
        (prefix: "Traffic/TrafficPreview", layer: "Registry"),
        (prefix: "ConsulAndEureka/Node+", layer: "Node"),
        (prefix: "ConsulAndEureka/ExternalIDs", layer: "State"),
        (prefix: "ConsulAndEureka/ID", layer: "State"),
        (prefix: "ConsulAndEureka/MachineRecords", layer: "State"),
        (prefix: "ConsulAndEureka/MachineMaintenance", layer: "State"),
        (prefix: "ConsulAndEureka/MirroredCopy", layer: "State"),
        (prefix: "ConsulAndEureka/OperatorActions", layer: "State"),
    ]

    /// The way of a registration, a heartbeat, a deregistration and a peer's record.
    static let mainPath = ["Registration", "Heartbeat", "Deregistration", "Merge", "Put", "Commit"]
        .map { "\(root)/Node/Node+\($0).swift" }

    /// The parts of several files, whose state cannot be `private`, with their names in `Node`.
    static let parts = [
        (name: "checks", file: "Health/HealthMonitor.swift"),
        (name: "watches", file: "Watch/Watches.swift"),
        (name: "cluster", file: "Cluster/Cluster.swift"),
    ]

    /// A part within a part, with private state of its own.
    private static let open = ["watches.readiness"]

    static func layers(_ files: [SourceFile]) -> [Violation] {
        let core = files.filter { $0.isSwift && $0.isUnder(root) }
        var homes: [Substring: Int] = [:]
        for file in core {
            for name in file.code.compactMap(declaredType) { homes[name] = layer(of: file) }
        }
        return core.flatMap { file -> [Violation] in
            guard let own = layer(of: file) else {
                return [Violation(path: file.path, line: 0, remedy: "move it to a folder of Core")]
            }
            // A nested type may have the name of another folder's.
            let nested = file.code.compactMap { declaredType(String($0.drop { $0 == " " })) }
            return file.code.enumerated().compactMap { index, code in
                let names = typeNames(in: code).filter { !nested.contains($0) }
                guard let name = names.first(where: { homes[$0] ?? own > own }),
                    let home = homes[name]
                else { return nil }
                return Violation(
                    path: file.path, line: index + 1,
                    remedy: "\(name) is of \(folders[home]), a later folder: pass in what it gives")
            }
        }
    }

    static func walls(_ files: [SourceFile]) -> [Violation] {
        parts.flatMap { part -> [Violation] in
            guard let home = files.first(where: { $0.path == "\(root)/\(part.file)" }) else {
                return [Violation(path: part.file, line: 0, remedy: "the part has moved: name it")]
            }
            let state = home.code.compactMap(storedVariable).map { "\(part.name).\($0)" }
                .filter { !open.contains($0) }
            return files.filter { $0.isUnder(root) && $0.folder != home.folder }.flatMap { file in
                file.code.enumerated().compactMap { index, code in
                    state.first { code.contains($0) && Rules.containsWord($0, in: code) }.map {
                        Violation(
                            path: file.path, line: index + 1,
                            remedy: "\($0) is the part's own state: give the part a function")
                    }
                }
            }
        }
    }

    /// The main path reaches `ConsulAndEureka/` only through the functions of `ProtocolRules.swift`
    /// and `Node+ProtocolRules.swift`.
    static func protocols(_ files: [SourceFile]) -> [Violation] {
        let folder = files.filter { $0.isSwift && $0.isUnder("\(root)/ConsulAndEureka") }
        let rules = folder.filter { !$0.path.hasSuffix("ProtocolRules.swift") }
        let functions = rules.filter { $0.path.contains("/Node+") }.flatMap(\.code).compactMap(
            declaredFunction)
        let parts = folder.filter { $0.path.hasSuffix("/ProtocolRules.swift") }.flatMap(\.code)
            .compactMap(storedVariable).map { "protocolRules.\($0)" }
        let names =
            (rules.flatMap(\.code).compactMap(declaredType) + functions).map(String.init) + parts
            + ["isOfMachine", "isOfCopy", "actions"]
        return files.filter { mainPath.contains($0.path) }.flatMap { file in
            file.code.enumerated().compactMap { index, code in
                names.first { code.contains($0) && Rules.containsWord($0, in: code) }.map {
                    Violation(
                        path: file.path, line: index + 1,
                        remedy: "\($0) is of ConsulAndEureka: use it in Node+ProtocolRules.swift")
                }
            }
        }
    }

    /// The name of the function that a line declares, unless it is private.
    private static func declaredFunction(_ code: String) -> Substring? {
        let words = code.split { !$0.isLetter }
        guard words.first != "private" else { return nil }
        return words.firstIndex(of: "func").flatMap { words.dropFirst($0 + 1).first }
    }

    private static func layer(of file: SourceFile) -> Int? {
        let other = otherLayers.first { file.path.hasPrefix("\(root)/\($0.prefix)") }
        return folders.firstIndex { $0 == other?.layer ?? "" }
            ?? folders.firstIndex { file.isUnder("\(root)/\($0)") }
    }

    /// The name of the type that a line declares at the top level of its file.
    private static func declaredType(_ code: String) -> Substring? {
        guard code.first?.isLetter == true, !code.hasPrefix("private") else { return nil }
        let words = code.split { !$0.isLetter && !$0.isNumber }
        let kinds: [Substring] = ["struct", "class", "enum", "protocol", "typealias"]
        return words.firstIndex(where: kinds.contains).flatMap { words.dropFirst($0 + 1).first }
    }

    /// The first name of each path: `Record.State` names `Record`, and no type called `State`.
    private static func typeNames(in code: String) -> [Substring] {
        code.split { !$0.isLetter && !$0.isNumber && $0 != "." }.map {
            $0.prefix { $0 != "." }
        }
    }

    /// The name of a stored property of a top-level type that others could write.
    private static func storedVariable(_ code: String) -> Substring? {
        guard code.hasPrefix("    var "), !code.contains("{") else { return nil }
        return code.dropFirst("    var ".count).prefix { $0.isLetter }
    }
}
