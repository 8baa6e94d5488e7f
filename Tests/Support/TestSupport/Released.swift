import Foundation

/// The lists in Tests/Released/, which has a folder for each release.
package enum Released {
    private static let root = Repository.root.appending(path: "Tests/Released").path

    package static func path(_ file: String, of release: String) -> String {
        "\(root)/\(release)/\(file)"
    }

    /// The file of this name in each release that has one. Throws if none has.
    package static func paths(_ file: String) throws -> [String] {
        let paths = try FileManager.default.contentsOfDirectory(atPath: root).sorted()
            .map { path(file, of: $0) }.filter { FileManager.default.fileExists(atPath: $0) }
        if paths.isEmpty { throw Failure("no release has \(file)") }
        return paths
    }

    /// The lines of a list in all releases, each once.
    package static func lines(_ file: String) throws -> [String] {
        let texts = try paths(file).map { try String(contentsOfFile: $0, encoding: .utf8) }
        return Set(texts.flatMap { $0.split(separator: "\n").map(String.init) }).sorted()
    }

    /// The same lines, split at spaces.
    package static func rows(_ file: String) throws -> [[String]] {
        try lines(file).map { $0.split(separator: " ").map(String.init) }
    }
}
