internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Glibc

/// The kernel's figures about this process.
struct ProcessFigures: Sendable {
    var openFiles = 0
    var openFilesMax = 0
    var residentBytes = 0
    /// User and system, of all threads.
    var cpuMilliseconds: UInt64 = 0

    static func read() -> ProcessFigures {
        var figures = ProcessFigures()
        var limit = rlimit()
        if unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 {
            figures.openFilesMax = Int(clamping: limit.rlim_cur)
        }
        var usage = rusage()
        if unsafe getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage) == 0 {
            figures.cpuMilliseconds = milliseconds(usage.ru_utime) + milliseconds(usage.ru_stime)
        }
        // Counting may open a file itself. That fails when all files are in use.
        figures.openFiles = countOpenFiles() ?? figures.openFilesMax
        figures.residentBytes = readResidentBytes()
        return figures
    }

    func usage(_ facts: NodeFacts, limits: (cores: Int, bytes: Int)) -> API.Usage {
        var usage = API.Usage()
        (usage.cpuMilliseconds, usage.cores) = (Int(cpuMilliseconds), limits.cores)
        (usage.residentBytes, usage.residentBytesMax) = (residentBytes, limits.bytes)
        (usage.instanceBytes, usage.instanceBytesMax) = facts.instanceBytes
        (usage.files, usage.filesMax) = (openFiles, openFilesMax)
        return usage
    }

    private static func milliseconds(_ time: timeval) -> UInt64 {
        UInt64(clamping: time.tv_sec) * 1000 + UInt64(clamping: time.tv_usec) / 1000
    }

    private static func countOpenFiles() -> Int? {
        // Linux 6.2 and newer tell the number as the folder's size. Older ones tell 0, and counting
        // takes milliseconds when thousands of clients are connected.
        var status = Glibc.stat()
        if unsafe stat("/proc/self/fd", &status) == 0, status.st_size > 0 {
            return Int(status.st_size)
        }
        guard let folder = unsafe opendir("/proc/self/fd") else { return nil }
        defer { unsafe closedir(folder) }
        var count = 0
        while unsafe readdir(folder) != nil { count += 1 }
        // The folder itself, and its entries for itself and its parent.
        return max(0, count - 3)
    }

    /// The second number of `statm`: resident pages.
    private static func readResidentBytes() -> Int {
        let fields = Machine.text(of: "/proc/self/statm").split(separator: " ")
        let pages = fields.count > 1 ? Int(fields[1]) ?? 0 : 0
        return pages * Int(sysconf(Int32(_SC_PAGESIZE)))
    }
}
