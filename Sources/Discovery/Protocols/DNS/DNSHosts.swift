internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Finds the addresses behind the host names of instances, for one query.
///
/// A name in the node's domains is an alias, and is looked up in the registry with the caller's
/// rights. Any other goes to the system's resolver. A caller's own name never does.
struct DNSHosts {
    /// The names of the app that the query is for.
    private var asked: [DNSRecord] = []
    private var seen: Set<String> = []
    /// The first is being looked up.
    private var aliases: [(host: String, place: DNSCodec.Place)] = []
    private var aliasCount = 0
    private var foreign: [String] = []
    private var addresses: [String: [[UInt8]]] = [:]
    /// The host names that an alias has led to.
    private var links: [String: [String]] = [:]

    static let namesMax = 128
    /// Each takes a turn of the loop.
    static let aliasesMax = 8
    /// The limit for one host name.
    private static let addressesMax = 64

    init(_ names: DNSRecords, _ codec: DNSCodec) { asked = add(names, codec) }

    var need: MessageNeed? {
        if let alias = aliases.first { return .app(alias.place.name.apps) }
        return foreign.isEmpty ? nil : .hosts(foreign)
    }

    /// Takes as many of the names as there is room for, beginning with one drawn by weight.
    private mutating func add(_ names: DNSRecords, _ codec: DNSCodec) -> [DNSRecord] {
        let taken = Array(names.circle(from: codec.random.next()).prefix(Self.namesMax))
        for host in taken.compactMap(\.host.name) where seen.count < Self.namesMax {
            guard seen.insert(host).inserted else { continue }
            guard let place = codec.place(of: host.split(separator: ".").map { Array($0.utf8) })
            else {
                if codec.settings.resolvesHosts { foreign.append(host) }
                continue
            }
            if case .address(let address) = place.name { addresses[host] = [address.bytes] }
            if !place.name.apps.isEmpty, aliasCount < Self.aliasesMax {
                aliasCount += 1
                aliases.append((host, place))
            }
        }
        return taken
    }

    /// An alias that cannot be looked up has no address.
    mutating func take(_ finding: MessageFinding, _ codec: DNSCodec) {
        if case .hosts(let found) = finding {
            addresses.merge(found.mapValues { $0.map(\.bytes) }) { $1 }
            foreign = []
            return
        }
        let (host, place) = aliases.removeFirst()
        guard case .app(let view) = finding,
            let targets = codec.cache.targets(in: view, place.name.selection(view))
        else { return }
        addresses[host] = [targets.ipv4, targets.ipv6].flatMap { records in
            records.circle(from: codec.random.next()).prefix(Self.addressesMax / 2).map(\.host.data)
        }
        let further = add(targets.names, codec)
        links[host] = further.compactMap(\.host.name)
    }

    /// Addresses of both families. Aliases that lead in a circle add nothing.
    func addresses(of host: String) -> [[UInt8]] {
        if links[host] == nil { return addresses[host] ?? [] }
        var (open, visited, found) = ([host], Set([host]), [[UInt8]]())
        while found.count < Self.addressesMax, let next = open.popLast() {
            for address in addresses[next] ?? [] where !found.contains(address) {
                found.append(address)
            }
            open += (links[next] ?? []).filter { visited.insert($0).inserted }
        }
        return found
    }

    /// The addresses of a host name share its weight.
    var records: (ipv4: DNSRecords, ipv6: DNSRecords) {
        var hosts = DNSHostTable()
        var (ipv4, ipv6) = (DNSRecords.Builder(), DNSRecords.Builder())
        for name in asked {
            guard let host = name.host.name else { continue }
            let all = addresses(of: host)
            let count = all.count { $0.count == 4 }
            for address in all {
                let share = Int64(address.count == 4 ? count : all.count - count)
                let number = hosts.number(of: DNSHost(address: address))
                let (item, weight) = (DNSRecords.Item(host: number), max(1, name.weight / share))
                if address.count == 4 {
                    ipv4.add(item, numbered: number, weight: weight)
                } else {
                    ipv6.add(item, numbered: number, weight: weight)
                }
            }
        }
        return (ipv4.finish(hosts.all), ipv6.finish(hosts.all))
    }
}
