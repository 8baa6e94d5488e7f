import DiscoveryPlatform
import Foundation
import TestSupport
import Testing

/// `import` reads its file line by line.
@Suite struct TextReaderTests {
    private func lines(of bytes: [UInt8], bytesMax: Int = .max) throws -> [Result<
        String, TextFileError
    >] {
        let folder = try TemporaryFolder()
        let file = folder.url.appendingPathComponent("file")
        try Data(bytes).write(to: file)
        let descriptor = try TextFile.open(file.path)
        defer { close(descriptor) }
        var reader = TextReader(descriptor, bytesMax: bytesMax)
        var all: [Result<String, TextFileError>] = []
        do {
            while let line = try reader.line() { all.append(.success(line)) }
        } catch {
            all.append(.failure(error))
        }
        return all
    }

    @Test func `lines may span chunks, and only the file's own mark is dropped`() throws {
        let expected = ["a\r\n", String(repeating: "é", count: 100_000) + "\n", "\n", "\u{FEFF}b"]
        let found = try lines(of: Array(("\u{FEFF}" + expected.joined()).utf8))
        #expect(found == expected.map { .success($0) })
    }

    @Test func `the first line is there before the rest is read`() throws {
        let rest = [UInt8](repeating: 0, count: 200_000)
        #expect(
            try lines(of: Array("x\n".utf8) + rest, bytesMax: 100_000)
                == [.success("x\n"), .failure(.tooLong(bytesMax: 100_000))])
        #expect(try lines(of: [0xFF, 0x0A]) == [.failure(.notUTF8)])
    }
}
