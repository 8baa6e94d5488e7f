import Glibc

/// The properties of the machine that defaults depend on. A value, so that tests can make one up.
package struct Machine: Sendable, Equatable {
    /// Cores this process may run on, or fewer if its quota pays for fewer.
    package var cores: Int
    /// Files the process may have open once `raiseOpenFilesLimit` has been called.
    package var filesMax: Int
    package var hostName: String
    /// Numeric addresses that are up and not loopback, IPv4 first, in the system's order.
    package var addresses: [String]
    /// Memory that the process may use: the machine's, or less in a container.
    package var memoryMegabytes: Int

    /// Linux allows no process more than this unless `fs.nr_open` is raised.
    static let filesMaxCap = 1_048_576
    private static let hostNameBytesMax = 256
    private static let addressBytesMax = 256

    /// The machine this runs on.
    package static func current() -> Machine {
        var limit = rlimit()
        let known = unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0
        let files = known ? min(limit.rlim_max, rlim_t(filesMaxCap)) : 1024
        return Machine(
            cores: currentCores(), filesMax: Int(files),
            hostName: currentHostName(), addresses: currentAddresses(),
            memoryMegabytes: currentMemoryBytes() >> 20)
    }

    /// Lets the process open as many files as it may: shells start programs with 1024, and every
    /// held poll is an open connection. Returns how many it can open now.
    package static func raiseOpenFilesLimit() -> Int {
        var limit = rlimit()
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        guard unsafe getrlimit(resource, &limit) == 0 else { return 0 }
        let wanted = min(limit.rlim_max, rlim_t(filesMaxCap))
        if limit.rlim_cur < wanted {
            var raised = limit
            raised.rlim_cur = wanted
            if unsafe setrlimit(resource, &raised) == 0 { limit = raised }
        }
        return Int(min(limit.rlim_cur, rlim_t(filesMaxCap)))
    }

    private static func currentMemoryBytes() -> Int {
        let pages = max(0, sysconf(Int32(_SC_PHYS_PAGES)))
        return min(pages * max(0, sysconf(Int32(_SC_PAGESIZE))), ControlGroups().memoryBytes)
    }

    private static func currentCores() -> Int {
        let allowed = allowedCores(status: text(of: "/proc/self/status")) ?? .max
        return max(1, min(sysconf(Int32(_SC_NPROCESSORS_ONLN)), allowed, ControlGroups().cores))
    }

    /// The size of the process's CPU affinity, which is in its status as `Cpus_allowed: 00,0f`.
    static func allowedCores(status: String) -> Int? {
        let key = "Cpus_allowed:"
        let line = status.split(separator: "\n").first { $0.hasPrefix(key) }
        return line?.dropFirst(key.count).reduce(0) { $0 + ($1.hexDigitValue ?? 0).nonzeroBitCount }
    }

    /// The text of a small file of the system; empty if it cannot be read.
    package static func text(of path: String) -> String {
        do throws(TextFileError) {
            return try TextFile.read(path, bytesMax: 65_536)
        } catch {
            return ""
        }
    }

    private static func currentHostName() -> String {
        var bytes = [CChar](repeating: 0, count: hostNameBytesMax)
        guard unsafe gethostname(&bytes, bytes.count - 1) == 0 else { return "" }
        return string(bytes)
    }

    private static func currentAddresses() -> [String] {
        var first: UnsafeMutablePointer<ifaddrs>?
        guard unsafe getifaddrs(&first) == 0 else { return [] }
        defer { unsafe freeifaddrs(first) }
        var four: [String] = []
        var six: [String] = []
        var next = unsafe first
        while let interface = unsafe next {
            unsafe next = interface.pointee.ifa_next
            let flags = unsafe interface.pointee.ifa_flags
            guard flags & UInt32(IFF_UP) != 0,
                flags & UInt32(IFF_LOOPBACK) == 0,
                let address = unsafe interface.pointee.ifa_addr
            else { continue }
            switch Int32(unsafe address.pointee.sa_family) {
            case AF_INET: four += unsafe numeric(address, MemoryLayout<sockaddr_in>.size)
            case AF_INET6: six += unsafe numeric(address, MemoryLayout<sockaddr_in6>.size)
            default: continue
            }
        }
        return four + six
    }

    /// The address in digits. Empty for a link-local address, which works on a single link only.
    private static func numeric(_ address: UnsafeMutablePointer<sockaddr>, _ size: Int) -> [String]
    {
        var bytes = [CChar](repeating: 0, count: addressBytesMax)
        let code = unsafe getnameinfo(
            address, socklen_t(size), &bytes, socklen_t(bytes.count), nil, 0, NI_NUMERICHOST)
        let text = string(bytes)
        return code == 0 && !text.utf8.contains(UInt8(ascii: "%")) ? [text] : []
    }

    /// The bytes before the first zero.
    private static func string(_ bytes: [CChar]) -> String {
        let text = bytes.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return String(decoding: text, as: UTF8.self)
    }
}
