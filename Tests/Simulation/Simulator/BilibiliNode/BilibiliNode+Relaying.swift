import DiscoveryBilibiliNodes
import DiscoveryCore

/// How a bilibili node passes writes on: once to each receiver, whatever comes of it.
extension BilibiliNode {
    enum Action { case register, renew, cancel }

    typealias Neighbours = (peers: [String], zones: [[String]])

    /// The nodes in this node's registry, or its seeds until it has announced itself. A node that
    /// is not in the registry any more is forgotten.
    var neighbours: Neighbours {
        guard isAnnounced else { return neighboursBeforeAnnouncing }
        var peers: [String] = []
        var zones: [(name: [UInt8], addresses: [String])] = []
        for key in sortedKeys
        where key.packed[key.appid.range].elementsEqual(BilibiliNode.nodesAppID) {
            guard let address = instances[key]?.content.unpacked.addrs.first else { continue }
            // Go's url.Parse ends the host at a slash, not at the comma of joined addresses.
            let host = address.dropFirst("http://".count).prefix { $0 != UInt8(ascii: "/") }
            let text = String(decoding: host, as: UTF8.self)
            if text == self.address { continue }
            let name = Array(key.packed[key.zone.range])
            if name == Array(zone.utf8) {
                peers.append(text)
            } else if let index = zones.firstIndex(where: { $0.name == name }) {
                zones[index].addresses.append(text)
            } else {
                zones.append((name, [text]))
            }
        }
        return (peers, zones.map(\.addresses))
    }

    var neighboursBeforeAnnouncing: Neighbours {
        var zones: [(name: String, addresses: [String])] = []
        for seed in seeds where seed.zone != zone {
            if let index = zones.firstIndex(where: { $0.name == seed.zone }) {
                zones[index].addresses.append(seed.address)
            } else {
                zones.append((seed.zone, [seed.address]))
            }
        }
        let peers = seeds.filter { $0.zone == zone && $0.address != address }
        return (peers.map(\.address), zones.map(\.addresses))
    }

    /// Every node of its own zone, and any one of every other zone.
    func receivers(
        isOnlyOwnZone: Bool, of neighbours: Neighbours
    ) -> [(address: String, isSameZone: Bool)] {
        var receivers = neighbours.peers.map { (address: $0, isSameZone: true) }
        if !isOnlyOwnZone {
            receivers += neighbours.zones.map { (address: pick($0), isSameZone: false) }
        }
        return receivers
    }

    func relay(_ id: RequestID?, _ key: InstanceKey, _ action: Action, isOnlyOwnZone: Bool) {
        guard let stored = instances[key] else { return }
        replicate(
            id, key, action, isOnlyOwnZone: isOnlyOwnZone, stored.content, stored.status,
            stored.version, to: neighbours)
    }

    func replicate(
        _ id: RequestID?, _ key: InstanceKey, _ action: Action, isOnlyOwnZone: Bool,
        _ content: InstanceContent, _ status: InstanceStatus, _ version: RecordVersion,
        to neighbours: Neighbours
    ) {
        if let id { waiting[id] = Waiting(calls: 1) }
        for (address, isSameZone) in receivers(isOnlyOwnZone: isOnlyOwnZone, of: neighbours) {
            if let id { waiting[id]?.calls += 1 }
            send(
                id, key, action, content, status, version, to: address, isSameZone: isSameZone)
        }
        if let id { settle(id) }
    }

    private func send(
        _ id: RequestID?, _ key: InstanceKey, _ action: Action, _ content: InstanceContent,
        _ status: InstanceStatus, _ version: RecordVersion, to address: String, isSameZone: Bool
    ) {
        let write: BilibiliWrite.Action =
            switch action {
            case .register:
                .register(
                    Record.State(
                        content: BilibiliNode.joined(content), status: status, registered: .epoch,
                        upSince: .epoch))
            case .renew: .renew
            case .cancel: .cancel
            }
        call(
            .write(
                BilibiliWrite(
                    key: key, region: Array("sh".utf8), version: version, action: write,
                    isSameZone: isSameZone)),
            CallPurpose(
                request: id, address: address, isSameZone: isSameZone, key: key,
                isRenewal: action == .renew))
    }

    /// Joins all addresses into one, with commas.
    static func joined(_ content: InstanceContent) -> InstanceContent {
        let parts = content.unpacked
        guard parts.addrs.count > 1 else { return content }
        let address = Array(parts.addrs.joined(separator: [UInt8(ascii: ",")]))
        return InstanceContent(
            region: parts.region, version: parts.version, addrs: [address],
            metadata: parts.metadata) ?? content
    }

    func call(_ request: NodeRequest, _ purpose: CallPurpose) {
        let id = nextCall
        nextCall += 1
        calls[id] = purpose
        acts.append(
            .call(
                NodeCall(
                    id: id, address: purpose.address, request: request,
                    timeout: BilibiliNode.callTimeout)))
    }

    func replied(_ call: UInt64, _ reply: PeerAnswer, at now: Moment) {
        guard let purpose = calls.removeValue(forKey: call) else { return }
        switch reply.outcome {
        case .all(let holdings): return pulled(holdings.records, at: now)
        case .answered(let code, let record):
            if purpose.isRenewal, code == -404, let key = purpose.key, let stored = instances[key] {
                if let id = purpose.request { waiting[id]?.calls += 1 }
                send(
                    purpose.request, key, .register, stored.content, stored.status, stored.version,
                    to: purpose.address, isSameZone: purpose.isSameZone)
            }
            if purpose.isRenewal, code == -409, let record { adopt(record, purpose, at: now) }
        case .noAnswer, .unable, .refused, .notAdmitted, .exchanged: break
        }
        if purpose.request == nil, purpose.key == nil { return pulled(nil, at: now) }
        guard let id = purpose.request else { return }
        if purpose.isSet, BilibiliNode.isError(reply.outcome) { callOffSets(of: id) }
        settle(id)
    }

    private static func isError(_ outcome: PeerAnswer.Outcome) -> Bool {
        if case .answered(code: 0, _) = outcome { false } else { true }
    }

    /// The calls of an update share a Go context, so the first error of one of them cancels the
    /// rest.
    private func callOffSets(of id: RequestID) {
        for call in calls.keys.sorted() where calls[call]?.request == id {
            calls[call] = nil
            acts.append(.callOff(call))
            settle(id)
        }
    }

    /// Registers the version of the other node here, as if that node had sent it.
    private func adopt(_ record: Record, _ purpose: CallPurpose, at now: Moment) {
        guard let state = record.state else { return }
        let content = BilibiliNode.joined(state.content)
        _ = store(record.key, content, state.status, version: record.version, at: now)
        if purpose.isSameZone { return }
        replicate(
            nil, record.key, .register, isOnlyOwnZone: true, content, state.status,
            record.version, to: neighbours)
    }

    /// One of the calls that the answer waits for is done. After the last one the request is
    /// answered.
    func settle(_ id: RequestID) {
        guard var rest = waiting[id] else { return }
        rest.calls -= 1
        waiting[id] = rest.calls > 0 ? rest : nil
        if rest.calls == 0 { answer(id, Reply(code: rest.code)) }
    }
}
