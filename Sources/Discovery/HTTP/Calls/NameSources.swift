internal import Glibc

/// The sources that getaddrinfo asks, in order: the line `hosts` of nsswitch.conf.
struct NameSources {
    private let sources: [Substring]

    private static let bytesMax = 65_536

    init(nsswitch text: String) {
        let lines = text.split(whereSeparator: \.isNewline).map { line in
            line.prefix { $0 != "#" }.split { $0.isWhitespace || $0 == ":" }
        }
        sources = Array(lines.last { $0.first == "hosts" }?.dropFirst() ?? [])
    }

    /// Read each time, because glibc follows changes of the file too.
    static var system: NameSources {
        let file = unsafe open("/etc/nsswitch.conf", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return NameSources(nsswitch: "") }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: bytesMax)
        let count = max(0, unsafe read(file, &bytes, bytes.count))
        return NameSources(nsswitch: String(decoding: bytes[..<count], as: UTF8.self))
    }

    /// Whether a failure of the name server can come back as "no such name". The source of
    /// systemd-resolved can report it so by itself.
    var hidesFailuresOfDNS: Bool {
        sources.dropLast().contains("dns") || sources.contains("resolve")
    }
}
