internal import DiscoveryPlatform
internal import FoundationEssentials
import Glibc

/// Finds out from /proc whether a listening socket belongs to this process or its descendants.
struct Listeners {
    /// The inodes of sockets that do. Looking again would read every descriptor of the program.
    private var own: Set<Substring> = []

    /// Another process, which is no descendant, listens for what these programs start.
    private static let delegating: Set = [
        "docker", "docker-compose", "podman", "nerdctl", "systemd-run", "systemctl",
    ]

    /// False whenever that cannot be told, as for an address of another machine.
    mutating func isOfOtherProgram(_ host: String, port: UInt16) -> Bool {
        guard let address = IPAddress(host) else { return false }
        let sockets = Self.sockets(at: address, port: port)
        if sockets.isEmpty || !sockets.isDisjoint(with: own) { return false }
        do {
            own = try Self.socketsOfFamily().map { $0.intersection(sockets) } ?? sockets
            return own.isEmpty
        } catch let error as CocoaError where error.code == .fileReadNoSuchFile {
            // A process has just ended. The next probe looks again.
            return true
        } catch {
            return false
        }
    }

    private static func sockets(at address: IPAddress, port: UInt16) -> Set<Substring> {
        var sockets: Set<Substring> = []
        for fields in ["tcp", "tcp6"].flatMap(listeningRows) {
            let local = fields[1].split(separator: ":")
            guard local.count == 2, UInt16(local[1], radix: 16) == port else { continue }
            let bound = Self.address(local[0])
            if bound == address || (bound.bits == 0 && isLocal(address)) {
                sockets.insert(fields[9])
            }
        }
        return sockets
    }

    private static func isLocal(_ address: IPAddress) -> Bool {
        address.isLoopback || Machine.current().addresses.contains { IPAddress($0) == address }
    }

    /// Words of 32 bits, each in the machine's byte order.
    private static func address(_ hex: Substring) -> IPAddress {
        var bits: UInt128 = hex.count == 8 ? 0xFFFF : 0
        for start in stride(from: 0, to: hex.count, by: 8) {
            let word = UInt32(hex.dropFirst(start).prefix(8), radix: 16) ?? 0
            bits = bits << 32 | UInt128(UInt32(bigEndian: word))
        }
        return IPAddress(ipv6: bits)
    }

    /// The kernel lists them first, so the connections of a busy machine are not read.
    private static func listeningRows(of table: String) -> [[Substring]] {
        guard let file = unsafe fopen("/proc/net/\(table)", "re") else { return [] }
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

    /// Nil if the family has a delegating program, or the kernel lists no children.
    private static func socketsOfFamily() throws -> Set<Substring>? {
        let files = FileManager.default
        guard files.fileExists(atPath: "/proc/thread-self/children") else { return nil }
        var (sockets, pending) = (Set<Substring>(), ["/proc/self"])
        while let process = pending.popLast() {
            if delegating.contains(String(Machine.text(of: "\(process)/comm").dropLast())) {
                return nil
            }
            for task in try files.contentsOfDirectory(atPath: "\(process)/task") {
                pending += Machine.text(of: "\(process)/task/\(task)/children")
                    .split(separator: " ").map { "/proc/\($0)" }
            }
            for descriptor in try files.contentsOfDirectory(atPath: "\(process)/fd") {
                var status = stat()
                if unsafe stat("\(process)/fd/\(descriptor)", &status) == 0 {
                    if status.st_mode & S_IFMT == S_IFSOCK { sockets.insert("\(status.st_ino)") }
                } else if errno == EACCES {
                    return nil
                }
            }
        }
        return sockets
    }
}
