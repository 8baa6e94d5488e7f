import Foundation
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct FileSetTests {
    private let folder: TemporaryFolder
    private var files: FileSet<Int>

    /// The value is the number of keys in a TOML file.
    init() throws {
        folder = try TemporaryFolder()
        try folder.write("a.toml", "a = 1")
        let path = folder.path(of: "a.toml")
        let logger = silentLogger
        let reading = try FileReading([path]) { _ throws(ConfigurationProblems) in
            try ConfigurationFile(path: path).entries.count
        }
        files = FileSet(reading, logger: logger, audit: AuditLog(path: "", logger: logger))
    }

    private mutating func poll(_ count: Int) -> [Int?] { (0..<count).map { _ in files.poll() } }

    @Test mutating func `a file is read when it holds still, and only a new content counts`() throws
    {
        #expect(poll(3) == [nil, nil, nil])
        try folder.write("a.toml", "a = 1\nb = 2")
        #expect(poll(3) == [nil, 2, nil])
        try folder.write("a.toml", "a = 1\nb = 2")
        #expect(poll(3) == [nil, nil, nil])
    }

    @Test mutating func `a file that never holds still is read at the third poll`() throws {
        var (text, values) = ("a = 1\n", [Int?]())
        for key in ["b", "c", "d"] {
            text += "\(key) = 1\n"
            try folder.write("a.toml", text)
            values += poll(1)
        }
        #expect(values == [nil, nil, 4])
    }

    @Test mutating func `a file that has shrunk in place waits for its writer`() throws {
        let (path, patience) = (folder.path(of: "a.toml"), FileSet<Int>.patiencePolls)
        try "".write(toFile: path, atomically: false, encoding: .utf8)
        #expect(poll(patience).allSatisfy { $0 == nil })
        try "a = 1\nb = 2".write(toFile: path, atomically: false, encoding: .utf8)
        #expect(poll(2) == [nil, 2])
        try "b = 2".write(toFile: path, atomically: false, encoding: .utf8)
        #expect(poll(patience).allSatisfy { $0 == nil })
        #expect(poll(2) == [nil, 1])
    }

    @Test mutating func `a mistake or a missing file keeps the value until the file is mended`()
        throws
    {
        try folder.write("a.toml", "a =")
        #expect(poll(2) == [nil, nil] && files.status == (1, true))
        try folder.remove("a.toml")
        #expect(poll(2) == [nil, nil] && files.status == (1, true))
        try folder.write("a.toml", "a = 1")
        #expect(poll(2) == [nil, 1] && files.status == (1, false))
    }
}
