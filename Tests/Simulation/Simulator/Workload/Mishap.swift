import DiscoveryCore

/// What can make a node take a dead provider for alive, or a living provider for dead.
enum Mishap {
    /// An operator changes the metadata of a dead or a living instance, and keeps its addresses.
    case edit(ofDead: Bool), update(ofDead: Bool)
    /// Two operators edit a living instance at the same instant, at two nodes.
    case tie
    /// A living provider closes its connection and its port, and goes on sending heartbeats.
    case closePort(for: TimeSpan)
    /// Another program opens the port of a dead provider.
    case reopenPort
    /// The machine of a dead provider begins to drop all packets.
    case dropPackets
    /// A provider dies while a heartbeat is under way to another node than its own.
    case lastHeartbeat(delay: TimeSpan)

    static func draw(_ kind: FaultKind, _ random: inout SplitMix64) -> Mishap {
        let isFirst = random.chance(500)
        switch kind {
        case .edits:
            return isFirst ? .edit(ofDead: random.chance(600)) : .update(ofDead: random.chance(600))
        case .ties: return .tie
        case .ports where isFirst:
            return .closePort(for: random.time(TimeSpan.second / 20...8 * TimeSpan.second))
        case .ports: return random.chance(500) ? .reopenPort : .dropPackets
        default:
            return .lastHeartbeat(delay: isFirst ? .zero : random.time(.zero...TimeSpan.second / 2))
        }
    }

    fileprivate func fits(_ provider: Provider) -> Bool {
        switch self {
        case .edit(let ofDead), .update(let ofDead): provider.state == (ofDead ? .dead : .alive)
        case .tie: provider.state == .alive
        case .closePort: provider.profile.isByLease && provider.state == .alive
        case .reopenPort, .dropPackets: provider.profile.isByLease && provider.state == .dead
        case .lastHeartbeat:
            provider.state == .alive && provider.operation == nil && !provider.profile.isSteady
        }
    }
}

extension World {
    /// `lot` chooses among the providers that the mishap fits.
    func carryOut(_ mishap: Mishap, lot: Int, at host: Host) {
        let fitting = providers.filter(mishap.fits)
        guard !fitting.isEmpty else { return }
        let index = fitting[lot % fitting.count].index
        trace.add(now, "p\(index)", "mishap", "\(mishap) at \(host.name)")
        switch mishap {
        case .edit: amend(providers[index].key, isEdit: true, at: host)
        case .update: amend(providers[index].key, isEdit: false, at: host)
        case .tie:
            amend(providers[index].key, isEdit: true, at: host)
            let other = hosts[(host.index + 1) % hosts.count]
            amend(providers[index].key, isEdit: true, at: other, mark: "b")
        case .closePort(let length):
            let end = min(now + length, options.seconds * TimeSpan.second)
            providers[index].process.closed = now..<max(now, end)
            hangUp(index)
        case .reopenPort: providers[index].process.listening = now..<TimeSpan.max
        case .dropPackets: providers[index].process.dropsPackets = true
        case .lastHeartbeat(let delay): die(index, afterHeartbeatTo: host, delay: delay)
        }
    }

    private func amend(_ key: InstanceKey, isEdit: Bool, at host: Host, mark: String = "") {
        let entry = InstanceContent.Entry(
            key: Array("set".utf8), value: Array("\(now.nanoseconds)\(mark)".utf8))
        guard host.isServing, let held = instance(key, on: host),
            let content = held.content.merging([entry], keepsOld: true)
        else { return }
        var edit = Registration(key: key, content: content, status: held.ownStatus)
        edit.isEdit = true
        let update = SetRequest(changes: [.init(key: key, status: nil, metadata: .merged([entry]))])
        var operation: Operation = isEdit ? .register(edit) : .set(update)
        operation.attach(Channel(id: .max, source: (2, 0)))
        writing = Writing(
            number: oracle.nextNumber, kind: .set, key: key, before: held,
            wall: host.clock.moment(at: now).wall, host: host, peers: [], holders: [])
        take(operation, at: host)
    }
}
