internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit

/// The names under which an instance may belong to a machine.
struct MachineNames: InstanceNaming {
    /// Nil: all zones.
    var zone: [UInt8]?

    var byteCount: Int { zone?.count ?? 0 }

    func names(of instance: Instance) -> [String]? {
        if let zone, instance.zone != zone { return nil }
        var names = Array(ExternalIDs(instance.content)?.hosts ?? [])
        if let alias = instance.content.value(for: ExternalIDs.aliasKey) { names.append(alias) }
        if instance.key.isOfCopy, let node = ConsulRecord.of(instance)?.node {
            return [node.name]
        }
        if !instance.isFromConsul { names.append(instance.key.packed[instance.key.hostname.range]) }
        return names.map { String(decoding: $0, as: UTF8.self) }
    }
}

/// The response about one machine.
struct MachineBody {
    let bytes: [UInt8]
    let summary: ConsulList.Summary
    /// The response follows from the instances with these names.
    let names: [String]
}

/// The instances by machine. Every change in the env wakes the watchers of all machines, so each
/// response is kept until an instance of its own machine changes.
struct MachineIndex: MaterializedList {
    private static let bodyBytesMax = 64 << 20

    private let form: MachineNames
    private(set) var instances: InstanceIndex<MachineNames>
    private var bodies: [ConsulList: MachineBody] = [:]
    private var bodyBytes = 0

    init(_ form: MachineNames) { (self.form, instances) = (form, InstanceIndex(form)) }

    var byteCount: Int { instances.byteCount + bodyBytes }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory) {
        instances.apply(diff, leadingTo: view, in: memory)
        if bodies.isEmpty || diff.apps.isEmpty { return }
        let changed = diff.changes.flatMap { [$0.old, $0.new] }.compactMap(\.self)
        let names = Set(changed.flatMap { form.names(of: $0) ?? [] })
        for (list, body) in bodies.filter({ !names.isDisjoint(with: $1.names) }) {
            bodies[list] = nil
            bodyBytes -= Self.byteCount(of: body, for: list)
        }
    }

    mutating func body(for list: ConsulList) -> MachineBody? {
        if let known = bodies[list] { return known }
        let index = list.isForPeer ? InstanceIndex(form) : instances
        guard let body = list.writeNode(index) else { return nil }
        if bodyBytes > Self.bodyBytesMax { (bodies, bodyBytes) = ([:], 0) }
        bodies[list] = body
        bodyBytes += Self.byteCount(of: body, for: list)
        return body
    }

    private static func byteCount(of body: MachineBody, for list: ConsulList) -> Int {
        body.bytes.capacity + list.byteCount + 1_000
    }
}

/// The lists that are about one of Consul's nodes.
extension ConsulList {
    /// One node, with its services or with all its checks. Nil if the filter takes too much work.
    func writeNode(_ index: InstanceIndex<MachineNames>) -> MachineBody? {
        let sieve = Sieve(filter, instanceCount: index.count)
        let (host, row, entries) = machine(in: index)
        let services = entries.filter { sieve.admits($0.service.value) }.map(\.service)
        let node = row.map { $0.node.value(in: $0.zone) }
        var out: [UInt8] = []
        switch kind {
        case .nodeMap:
            let byID = Dictionary(services.map { ($0.id, $0.value) }) { $1 }
            out =
                (node.map { ConsulValue.record(["Node": $0, "Services": .map(byID)]) } ?? .null)
                .bytes
        case .nodeList:
            let list: ConsulValue = node == nil ? .null : .list(services.map(\.value))
            out = ConsulValue.record(["Node": node ?? .null, "Services": list]).bytes
        default:
            var lists: [[UInt8]] = []
            if let row {
                lists = [bytes(of: row.checks, on: row.node, of: nil, sieve)]
                lists += entries.map { bytes(of: $0.checks, on: row.node, of: $0.service, sieve) }
            }
            let checks = Array(lists.filter { !$0.isEmpty }.joined(separator: ",".utf8))
            out = [UInt8(ascii: "[")] + checks + [UInt8(ascii: "]")]
        }
        if sieve.isOverworked { return nil }
        let summary = Summary(digest: ByteHash.common.wide(out.span), isBlank: entries.isEmpty)
        return MachineBody(bytes: out, summary: summary, names: [name, host])
    }

    /// A machine has what it has registered, and what is at its address. Of machines with one name,
    /// that in the node's zone is meant.
    private func machine(in index: InstanceIndex<MachineNames>) -> (
        host: String, MachineTable.Row?, [ConsulEntry]
    ) {
        let named = index.instances(named: name).filter {
            !$0.isFromConsul && $0.key.packed[$0.key.hostname.range].elementsEqual(name.utf8)
        }
        let host = named.lazy.compactMap(ConsulNode.init(of:)).first?.address ?? name
        let all =
            named
            + index.instances(named: name, host).filter {
                $0.isRegistered(at: host) || $0.content.text(for: ExternalIDs.aliasKey) == name
                    || ($0.key.isOfCopy && ConsulRecord.of($0)?.node?.name == name)
            }
        let isHere = agent != nil || all.contains { $0.zone == self.zone }
        let zone = isHere ? self.zone : all.first?.zone ?? self.zone
        let zoneName = String(decoding: zone, as: UTF8.self)
        var (table, entries) = (MachineTable(), [ConsulEntry]())
        for instance in all where instance.zone == zone {
            guard let (part, entry) = part(of: instance) else { continue }
            table.add(part)
            if let entry { entries.append(entry) }
        }
        if let agent { table.add(MachineTable.Part(agent: agent, in: zoneName)) }
        let rows = table.rows
        let own = rows.first { $0.node.name == name } ?? rows.first { $0.node.address == host }
        if own != nil || entries.isEmpty { return (host, own, entries) }
        table.add(MachineTable.Part(agent: ConsulNode(name: name, address: host), in: zoneName))
        return (host, table.rows.first { $0.node.name == name }, entries)
    }
}
