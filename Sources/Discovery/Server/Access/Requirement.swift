internal import DiscoveryCore

/// What a caller needs for a request. Each new kind of input needs a decision here.
enum Requirement: Equatable {
    case nothing
    /// The caller has to be a node of the cluster; see `PeerGuard`.
    case node
    /// The caller has to have the right to write the app of this instance; see `Rights`.
    case writing(InstanceKey)
    /// The caller has to have the right to read these apps.
    case reading([AppKey])
    /// The caller has to have the right to read every app.
    case readingAll
    /// The caller has to be an operator, or to have the right to write this app. nil: no right is
    /// enough.
    case draining(AppKey?)

    /// `batch` holds the keys of the input.
    ///
    /// Renewals of clients need nothing. Most requests are renewals, and one that is refused would
    /// get a living instance evicted.
    init(of input: Input, in batch: borrowing Batch) {
        self =
            switch input {
            case .renewed(_, let renewal): renewal.sender.isClient ? .nothing : .node
            case .registered(_, let registration):
                Self.write(registration.key, registration.sender)
            case .cancelled(_, let cancellation):
                Self.write(
                    InstanceKey(
                        packed: batch.bytes.span.extracting(cancellation.key.range).copied),
                    cancellation.sender)
            // All changes of a `set` are about one app.
            case .set(_, let setting):
                setting.changes.first.map { Self.write($0.key, setting.sender) } ?? .nothing
            case .exchanged: .node
            case .fetched(_, let fetch): .reading([Self.app(fetch.app, in: batch)])
            case .balanced(_, let balance): .reading([Self.app(balance.app, in: batch)])
            case .askedWhy(_, let query): .reading([query.app])
            case .fetchedMany(_, let fetch):
                .reading(Self.apps(fetch.first..<fetch.first + fetch.count, in: batch))
            case .polled(_, let poll):
                .reading(Self.apps(poll.first..<poll.first + poll.count, in: batch))
            case .fetchedAll, .askedForDrains: .readingAll
            case .drained(_, let drain):
                .draining(
                    drain.appid.elementsEqual(Node.nodesAppID)
                        ? nil : AppKey(env: drain.env, appid: drain.appid))
            case .askedForNodes, .clientLeft, .ticked, .scheduled, .restored, .saved,
                .peerReplied, .peerHungUp, .started, .announced, .reconfigured, .stopping:
                .nothing
            }
    }

    private static func app(_ key: ByteRange, in batch: borrowing Batch) -> AppKey {
        AppKey(packed: batch.bytes.span.extracting(key.range).copied)
    }

    private static func apps(_ targets: Range<Int>, in batch: borrowing Batch) -> [AppKey] {
        var apps: [AppKey] = []
        for index in targets { apps.append(app(batch.askedApps[index].app, in: batch)) }
        return apps
    }

    /// Only nodes write to `infra.discovery`, in any env, because clients and nodes call the
    /// addresses that they find there.
    private static func write(_ key: InstanceKey, _ sender: Sender) -> Requirement {
        let packed = key.packed
        return sender.isClient && !Node.isNodesApp(packed.span) ? .writing(key) : .node
    }
}
