internal import DiscoveryCore
internal import DiscoveryPlatform

/// A token or a password for a header. No error shows it.
enum Secret: Sendable {
    /// `name`: what messages call it.
    case text(String, name: String = "the token or password")
    case file(String)

    /// A file is read at each call, so that a rotation needs no restart. An empty file is an error,
    /// because its reader would go on as the anonymous user.
    func read() throws(CommandFailure) -> String {
        switch self {
        case .text(let text, let name):
            if text.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) { return text }
            throw .broken("\(name) has a control character, or several lines")
        case .file(let path):
            let bytes: [UInt8]
            do { bytes = Array(try TextFile.read(path, bytesMax: 65_536).utf8) } catch {
                throw .broken("\(path): cannot be read: \(error)")
            }
            let text = String(decoding: bytes[...].trimmed, as: UTF8.self)
            if text.isEmpty { throw .broken("\(path) is empty") }
            return try Secret.text(text, name: path).read()
        }
    }
}
