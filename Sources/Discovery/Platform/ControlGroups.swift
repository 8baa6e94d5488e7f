/// The limits that a container, or a unit of systemd, sets for this process. Each is the lowest on
/// the way from the root to the process's group, in either version of cgroups; `Int.max` is none.
struct ControlGroups {
    var root = "/sys/fs/cgroup"
    /// A file with lines like `0::/system.slice/a.service` or `4:cpu,cpuacct:/docker/a`.
    var process = "/proc/self/cgroup"

    /// Above `memory.high` the kernel slows a process down until it is of no use.
    var memoryBytes: Int {
        let files =
            folders(of: nil).flatMap { ["\($0)/memory.max", "\($0)/memory.high"] }
            + folders(of: "memory").map { "\($0)/memory.limit_in_bytes" }
        return files.compactMap { Self.numbers(in: $0).first ?? nil }.min() ?? .max
    }

    /// The quota in cores, rounded up.
    var cores: Int {
        let quotas =
            folders(of: nil).map { Self.numbers(in: "\($0)/cpu.max") }
            + folders(of: "cpu").map {
                Self.numbers(in: "\($0)/cpu.cfs_quota_us")
                    + Self.numbers(in: "\($0)/cpu.cfs_period_us")
            }
        let cores = quotas.compactMap { numbers -> Int? in
            guard numbers.count == 2, let quota = numbers[0], let period = numbers[1] else {
                return nil
            }
            return (quota - 1) / period + 1
        }
        return cores.min() ?? .max
    }

    /// `controller`: nil for version 2. A container of version 1 has its own group as the root, so
    /// the folders below it are missing there.
    private func folders(of controller: String?) -> [String] {
        var folders = [controller.map { "\(root)/\($0)" } ?? root]
        for line in Machine.text(of: process).split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let names = fields[1].split(separator: ",", omittingEmptySubsequences: false)
            guard names.contains(Substring(controller ?? "")) else { continue }
            for name in fields[2].split(separator: "/") {
                folders.append("\(folders[folders.count - 1])/\(name)")
            }
        }
        return folders
    }

    /// Nil stands for `max` and -1, which mean that there is no limit.
    private static func numbers(in path: String) -> [Int?] {
        Machine.text(of: path).split(whereSeparator: \.isWhitespace).map { word in
            Int(word).flatMap { $0 > 0 ? $0 : nil }
        }
    }
}
