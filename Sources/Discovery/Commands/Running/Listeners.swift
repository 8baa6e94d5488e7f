import Glibc

/// The listening TCP sockets on one port of this machine, by their inodes.
struct Listeners {
    private var inodes: Set<UInt> = []

    init() {}

    init(port: UInt16) {
        for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
            for fields in Self.listeningRows(of: table) {
                let local = fields[1].split(separator: ":").last.flatMap { UInt16($0, radix: 16) }
                if local == port, let inode = UInt(fields[9]) { inodes.insert(inode) }
            }
        }
    }

    /// The kernel lists them first, so the connections of a busy machine are not read.
    private static func listeningRows(of table: String) -> [[Substring]] {
        guard let file = unsafe fopen(table, "re") else { return [] }
        defer { unsafe fclose(file) }
        var (rows, line) = ([[Substring]](), [CChar](repeating: 0, count: 512))
        while unsafe fgets(&line, Int32(line.count), file) != nil {
            let bytes = line.prefix { $0 != 0 }.map(UInt8.init(bitPattern:))
            let fields = String(decoding: bytes, as: UTF8.self).split(separator: " ")
            if fields.first == "sl" { continue }
            guard fields.count > 9, fields[3] == "0A" else { break }
            rows.append(fields)
        }
        return rows
    }

    /// Without the sockets that this process passes on to its program, as with socket activation.
    var withoutInherited: Listeners {
        var rest = self
        for descriptor: Int32 in 0..<256 where fcntl(descriptor, F_GETFD) == 0 {
            var status = stat()
            if unsafe fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFSOCK {
                rest.inodes.remove(status.st_ino)
            }
        }
        return rest
    }

    /// Whether these are all that listen on the port now. False if none does.
    func areAll(on port: UInt16) -> Bool {
        if inodes.isEmpty { return false }
        let present = Listeners(port: port).inodes
        return !present.isEmpty && present.isSubset(of: inodes)
    }
}
