internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// A pod as an instance of one app.
struct Pod: Equatable {
    struct Key: Hashable {
        let app: String
        let zone: String
        let hostname: String
    }

    /// A metadata entry, such as `port.admin=9090`.
    struct NamedPort: Hashable {
        static let prefix = "port."

        let key: String
        let number: String
    }

    /// The metadata of a spared pod, such as `16/30`. The registry keeps it for the next importer.
    struct Mark: Equatable {
        static let key = "discovery.spared"

        /// How many pods of the app are spared.
        let sparedCount: Int
        let formerAppSize: Int

        var text: String { "\(sparedCount)/\(formerAppSize)" }
    }

    private(set) var status: InstanceStatus
    let addresses: [String]
    /// Sorted by key.
    let namedPorts: [NamedPort]
    /// Nil unless the pod is spared.
    var mark: Mark?

    /// Whether a cancel would take the pod out of traffic. A spared pod was up at some node.
    var isGuarded: Bool { status == .up || mark != nil }

    /// A pod is in a slice for each Service and IP family, and may be in a further one while it
    /// moves. If it serves in some of them, only those count.
    init(merging all: [EndpointSlice.Member]) {
        let serving = all.filter(\.isUp)
        let members = serving.isEmpty ? all : serving
        // Clients without a scheme take the first address.
        let ends = members.flatMap { member in member.ports.map { (ip: member.ip, port: $0) } }
            .sorted { ($0.ip.width, $0.port, $0.ip.bits) < ($1.ip.width, $1.port, $1.ip.bits) }
        var (seen, named) = (Set<String>(), [String: UInt16]())
        addresses = ends.map { "\($1.scheme)://\(Endpoint(host: "\($0)", port: $1.number))" }
            .filter { seen.insert($0).inserted }
        for (_, port) in ends.reversed() where !port.name.isEmpty { named[port.name] = port.number }
        namedPorts = named.sorted(by: <).map {
            NamedPort(key: NamedPort.prefix + $0, number: "\($1)")
        }
        status = serving.isEmpty ? .waiting : .up
    }

    /// `instance`: an item of `Imports.path`.
    init(_ instance: JSONTree) {
        status = instance["status"].integer == 1 ? .up : .waiting
        addresses = instance["addrs"].items.map(\.text)
        namedPorts = instance["metadata"].members.filter { $0.name.hasPrefix(NamedPort.prefix) }
            .map { NamedPort(key: $0.name, number: $0.value.text) }
        let numbers = instance["metadata"][Mark.key].text.split(separator: "/").compactMap {
            Int($0)
        }
        if numbers.count == 2 { mark = Mark(sparedCount: numbers[0], formerAppSize: numbers[1]) }
    }

    /// This pod unmarked, with the status of `newer`. It is not up if its first address is gone.
    func withStatus(of newer: Pod) -> Pod {
        var pod = self
        pod.mark = nil
        pod.status = addresses.first.map(newer.addresses.contains) == true ? newer.status : .waiting
        return pod
    }

    func digest(as key: Key) -> UInt64 {
        Imports.digest(
            ([key.app, key.zone, key.hostname] + addresses).map { Array($0.utf8) }, status)
    }
}
