import Glibc

/// Why a file could not be read.
package enum TextFileError: Error, Equatable, CustomStringConvertible {
    case system(String)
    case tooLong(bytesMax: Int)
    case lineTooLong(bytesMax: Int)
    case notUTF8

    package var description: String {
        switch self {
        case .system(let reason): "\(reason)"
        case .tooLong(let bytesMax): "it is longer than \(bytesMax) bytes"
        case .lineTooLong(let bytesMax): "a line is longer than \(bytesMax) bytes"
        case .notUTF8: "it is not UTF-8"
        }
    }

    /// The error that `errno` stands for.
    package static var lastOfSystem: TextFileError { system(number: errno) }

    package static func system(number: Int32) -> TextFileError {
        guard let reason = unsafe strerror(number) else { return .system("error \(number)") }
        return unsafe .system(String(cString: reason))
    }
}

package enum TextFile {
    /// The content of a file of at most `bytesMax` bytes.
    package static func read(_ path: String, bytesMax: Int) throws(TextFileError) -> String {
        let file = try open(path)
        defer { _ = close(file) }
        return try read(descriptor: file, bytesMax: bytesMax)
    }

    /// Reads the rest of an open file. Closing it is up to the caller.
    package static func read(descriptor file: Int32, bytesMax: Int) throws(TextFileError) -> String
    {
        var reader = TextReader(file, bytesMax: bytesMax)
        while try reader.readChunk() {}
        return try reader.take(reader.unread.count)
    }

    package static func open(_ path: String) throws(TextFileError) -> Int32 {
        let file = unsafe Glibc.open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw .lastOfSystem }
        return file
    }
}

/// Reads an open file piece by piece, so that a wrong file is refused at its first line.
package struct TextReader {
    private static let lineBytesMax = 16 << 20
    /// Editors on Windows begin a file with this.
    private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    private let file: Int32
    private let bytesMax: Int
    private var chunk = [UInt8](repeating: 0, count: 65_536)
    private var readCount = 0
    fileprivate var unread: ArraySlice<UInt8> = []

    package init(_ file: Int32, bytesMax: Int) { (self.file, self.bytesMax) = (file, bytesMax) }

    /// With its line feed; nil at the end. The other line ends of Unicode may be part of a value.
    package mutating func line() throws(TextFileError) -> String? {
        var searched = 0
        while true {
            if let end = unread.dropFirst(searched).firstIndex(of: UInt8(ascii: "\n")) {
                return try take(end + 1 - unread.startIndex)
            }
            searched = unread.count
            if searched > Self.lineBytesMax { throw .lineTooLong(bytesMax: Self.lineBytesMax) }
            if try !readChunk() { return unread.isEmpty ? nil : try take(searched) }
        }
    }

    /// False at the end of the file.
    fileprivate mutating func readChunk() throws(TextFileError) -> Bool {
        let count = unsafe Glibc.read(file, &chunk, chunk.count)
        if count < 0, errno == EINTR { return true }
        if count < 0 { throw .lastOfSystem }
        readCount += count
        guard readCount <= bytesMax else { throw .tooLong(bytesMax: bytesMax) }
        // A slice keeps the bytes before its start.
        if unread.startIndex > 0 { unread = Array(unread)[...] }
        unread += chunk[..<count]
        return count > 0
    }

    fileprivate mutating func take(_ count: Int) throws(TextFileError) -> String {
        let hasMark = unread.count == readCount && unread.starts(with: Self.byteOrderMark)
        let bytes = unread.prefix(count).dropFirst(hasMark ? Self.byteOrderMark.count : 0)
        unread = unread.dropFirst(count)
        guard let text = String(validating: bytes, as: UTF8.self) else { throw .notUTF8 }
        return text
    }
}
