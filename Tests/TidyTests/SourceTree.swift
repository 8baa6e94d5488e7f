import Foundation
import TestSupport

/// A file of the repository, as the rules look at it.
struct SourceFile: Sendable {
    /// Relative to the root of the package.
    var path: String
    var lines: [String]
    /// The lines without comments and without what stands in string literals. Only for Swift.
    var code: [String]

    init(path: String, text: String) {
        self.path = path
        lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        if lines.last == "" { lines.removeLast() }
        code = path.hasSuffix(".swift") ? CodeView.lines(of: text) : []
    }

    var isSwift: Bool { path.hasSuffix(".swift") }
    var name: String { path.split(separator: "/").last.map(String.init) ?? path }
    var folder: String { path.split(separator: "/").dropLast().joined(separator: "/") }

    func isUnder(_ folder: String) -> Bool { path.hasPrefix(folder + "/") }
}

/// All files that somebody wrote: what Git would take.
enum SourceTree {
    static let root = Repository.root

    private static let folders = ["Sources", "Tests", "bench", "config", "docs", "examples", ".ci"]
    private static let binaries: Set<String> = ["bin", "db", "gz", "png", "zip"]

    /// Every file, ordered by path; read once for all rules.
    static func files() throws -> [SourceFile] { try cached.get() }

    /// Whether a file or folder is there. `path` is relative to the root.
    static func exists(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: root.appending(path: path).path)
    }

    /// The symbolic links, which `files` leaves out.
    static func symbolicLinks() throws -> [String] { try paths(where: \.isSymbolicLink) }

    private static let cached = Result { try read() }

    private static func read() throws -> [SourceFile] {
        let top = try FileManager.default.contentsOfDirectory(atPath: root.path).filter { name in
            [".swift", ".md", ".yaml", "Makefile", "Dockerfile"].contains { name.hasSuffix($0) }
        }
        return try (top + paths(where: \.isRegularFile)).sorted().map { path in
            let data = try Data(contentsOf: root.appending(path: path))
            return SourceFile(path: path, text: String(decoding: data, as: UTF8.self))
        }
    }

    private static func paths(where isOfKind: (URLResourceValues) -> Bool?) throws -> [String] {
        let keys: Set<URLResourceKey> = [.isRegularFileKey, .isSymbolicLinkKey]
        var paths: [String] = []
        for folder in folders {
            let url = root.appending(path: folder)
            guard FileManager.default.fileExists(atPath: url.path) else { continue }
            // Build folders are hidden.
            guard
                let files = FileManager.default.enumerator(
                    at: url, includingPropertiesForKeys: Array(keys), options: .skipsHiddenFiles)
            else { continue }
            for case let file as URL in files where !binaries.contains(file.pathExtension) {
                guard isOfKind(try file.resourceValues(forKeys: keys)) == true else { continue }
                paths.append(folder + file.path.dropFirst(url.path.count))
            }
        }
        return paths
    }
}
