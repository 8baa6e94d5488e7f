import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryWire

/// Turns requests and answers into what the receiving node reads, without writing their bytes.
enum Delivery {
    /// Puts a request into the batch as the receiving node reads it.
    static func put(
        _ content: Message.Content, _ id: RequestID, isFromBilibili: Bool, into batch: inout Batch
    ) {
        switch content {
        case .left: batch.inputs.append(.clientLeft(id))
        case .client(let request): put(request, id, into: &batch)
        case .peer(let request):
            put(request, id, isFromBilibili: isFromBilibili, into: &batch)
        }
    }

    private static func put(_ request: ClientRequest, _ id: RequestID, into batch: inout Batch) {
        switch request {
        case .register(let registration):
            batch.inputs.append(.requested(id, .register(registration)))
        case .renew(let key):
            let range = append(key.packed, to: &batch)
            batch.inputs.append(.requested(id, .renew(Renewal(key: range))))
        case .cancel(let key):
            let range = append(key.packed, to: &batch)
            batch.inputs.append(.requested(id, .cancel(Cancellation(key: range))))
        case .set(let change):
            batch.inputs.append(.requested(id, .set(SetRequest(changes: [change]))))
        case .poll(let app, let latest, let zone, let hold):
            let apps = batch.store(apps: [(Names.app(app), latest)])
            let filter = Query.Filter(zone: batch.store(Array(zone.utf8)))
            let query = Query(.apps(apps, filter), wait: Query.Wait(hold: hold))
            batch.inputs.append(.requested(id, .query(query)))
        }
    }

    private static func put(
        _ request: NodeRequest, _ id: RequestID, isFromBilibili: Bool, into batch: inout Batch
    ) {
        switch request {
        case .nodes: batch.inputs.append(.requested(id, .nodes()))
        case .fetchAll:
            let query = Query(.everything, needsAllInstances: true)
            batch.inputs.append(.requested(id, .query(query)))
        case .exchange(let exchange):
            batch.inputs.append(.requested(id, .exchange(exchange)))
        case .set(let changes, let version, let isSameZone):
            let setting = SetRequest(
                changes: changes, sender: isSameZone ? .ownZone : .otherZone, version: version)
            batch.inputs.append(.requested(id, .set(setting)))
        case .write(let write):
            let sender: Sender = write.isSameZone ? .ownZone : .otherZone
            switch write.action {
            case .register(let state):
                let registration = Registration(
                    key: write.key,
                    content: isFromBilibili ? split(state.content) : state.content,
                    status: state.status, sender: sender, version: write.version)
                batch.inputs.append(.requested(id, .register(registration)))
            case .renew:
                let key = append(write.key.packed, to: &batch)
                batch.inputs.append(
                    .requested(
                        id, .renew(Renewal(key: key, sender: sender, version: write.version))))
            case .cancel:
                let key = append(write.key.packed, to: &batch)
                batch.inputs.append(
                    .requested(
                        id, .cancel(Cancellation(key: key, sender: sender, version: write.version)))
                )
            }
        }
    }

    static func append(_ bytes: [UInt8], to batch: inout Batch) -> ByteRange {
        let range = ByteRange(start: batch.bytes.count, count: bytes.count)
        batch.bytes += bytes
        return range
    }

    // MARK: Answers

    /// What the calling node reads from the answer. `wall`: the time of the answering node, which
    /// comes with every answer.
    static func reply(_ answer: Outcome, to request: NodeRequest, from node: NodeID, wall: WallTime)
        -> PeerAnswer
    {
        // Only answers to nodes and exchange name the node, and of the refusals only one.
        let namesNode: Bool =
            switch (request, answer) {
            case (.exchange, .refused(.notReady, _)): true
            case (_, .refused): false
            case (.nodes, _), (.exchange, _): true
            default: false
            }
        return PeerAnswer(
            node: namesNode ? node : nil, wall: wall, outcome: outcome(answer, request, wall))
    }

    private static func outcome(
        _ answer: Outcome, _ request: NodeRequest, _ wall: WallTime
    ) -> PeerAnswer.Outcome {
        switch answer {
        case .exchanged(let reply): return .exchanged(reply)
        case .everything(let view):
            return all(view.rows.map { record($0.instance, renewed: $0.renewed, wall) })
        case .renewed(let instance, let renewed), .senderIsOlder(let instance, let renewed),
            .senderIsNewer(let instance, let renewed):
            return .answered(code: code(answer), record(instance, renewed: renewed, wall))
        case .refused(let refusal, let sentence):
            if case .exchange = request {
                return refusal == .invalid ? .refused(sentence) : .unable(sentence)
            }
            return .answered(code: refusal.code, nil)
        default: return .answered(code: code(answer), nil)
        }
    }

    private static func all(_ records: [Record]) -> PeerAnswer.Outcome {
        .all(BilibiliHoldings(records, skipped: 0, buckets: World.bucketCount))
    }

    private static func record(_ instance: Instance, renewed: WallTime, _ wall: WallTime) -> Record
    {
        Record(
            key: instance.key, version: instance.version,
            kind: .instance(
                Record.State(
                    content: instance.shown, status: instance.status,
                    registered: instance.registered, upSince: instance.upSince)),
            age: max(.zero, wall - renewed))
    }

    /// The `code` that the answer has in JSON.
    static func code(_ answer: Outcome) -> Int { ResponseFormat.plain.code(of: answer) }

    /// The answer of a bilibili node tells the time, but does not name the node.
    static func reply(
        _ reply: BilibiliNode.Reply, to request: NodeRequest, isToBilibili: Bool, wall: WallTime
    ) -> PeerAnswer {
        if case .exchange = request {
            return PeerAnswer(node: nil, outcome: .refused("404 page not found"))
        }
        if let all = reply.all {
            return PeerAnswer(
                wall: wall, outcome: Delivery.all(isToBilibili ? all : all.map(split)))
        }
        return PeerAnswer(
            wall: wall,
            outcome: .answered(
                code: reply.code, isToBilibili ? reply.record : reply.record.map(split)))
    }

    private static func split(_ record: Record) -> Record {
        guard var state = record.state else { return record }
        state.content = split(state.content)
        var record = record
        record.kind = .instance(state)
        return record
    }

    /// A bilibili node may have several addresses in one, joined by commas. Nodes of this project
    /// split them.
    private static func split(_ content: InstanceContent) -> InstanceContent {
        let parts = content.unpacked
        guard parts.addrs.contains(where: { $0.contains(UInt8(ascii: ",")) }) else {
            return content
        }
        let addrs = parts.addrs.flatMap { $0.split(separator: UInt8(ascii: ",")).map(Array.init) }
        return InstanceContent(
            region: parts.region, version: parts.version, addrs: addrs, metadata: parts.metadata)
            ?? content
    }
}
