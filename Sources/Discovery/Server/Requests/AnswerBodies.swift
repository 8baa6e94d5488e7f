internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Synchronization

/// Thrown if there is no memory for another answer.
struct MemoryShortage: Error {
    static let sentence = "this node has no memory left for a large answer: ask another node"
}

/// Makes the bodies of answers that may be large.
///
/// The bytes of an application are written once, kept with its view, and sent by reference in every
/// answer about it, alone or among others. So a change is written once for ten thousand waiters.
/// Callable from any thread.
struct AnswerBodies: Sendable {
    let memory: MemoryBudget

    static let drainByteCount = 400

    /// How many bytes have to be written for the answer, besides those that are kept already.
    func unwrittenCount(_ answer: Answer, _ shape: InstancesShape) -> Int {
        switch answer {
        case .fetched(let view), .polled(let view):
            return view.bodies[.part(shape)] == nil ? view.byteCount : 0
        case .fetchedMany(let views), .polledMany(let views, _):
            var byteCount = 0
            for view in views where view.bodies[.part(shape)] == nil { byteCount += view.byteCount }
            return byteCount
        case .balanced(let view, let zone):
            return view.bodies[.balance(view.decision(for: zone))] == nil ? view.byteCount : 0
        case .fetchedAll: return .max
        case .renewed(let instance, _), .senderIsOlder(let instance, _),
            .senderIsNewer(let instance, _):
            return instance.content.packed.count
        case .drains(let drains): return drains.count * Self.drainByteCount
        default: return 0
        }
    }

    /// The body, if it has been made before and is still kept.
    func keptBody(of answer: Answer, _ shape: InstancesShape) -> SharedBody? {
        cache(of: answer, shape).flatMap { bodies, kind in bodies[kind] }
    }

    func body(of answer: Answer, _ shape: InstancesShape) throws(MemoryShortage) -> SharedBody {
        guard let (bodies, kind) = cache(of: answer, shape) else { return try make(answer, shape) }
        return try bodies.body(kind) { () throws(MemoryShortage) in try make(answer, shape) }
    }

    /// Where the whole body is kept; nil unless the answer is about exactly one view.
    private func cache(of answer: Answer, _ shape: InstancesShape) -> (ViewBodies, ViewBodies.Kind)?
    {
        switch answer {
        // Clients choose the query, so there would be no end of bodies.
        case .fetchedMany where shape.isTargets: nil
        case .fetched(let view), .polled(let view): (view.bodies, .whole(shape))
        case .fetchedMany(let views) where views.count == 1: (views[0].bodies, .fetchs(shape))
        case .polledMany(let views, let missing) where views.count == 1 && missing.isEmpty:
            (views[0].bodies, .polls)
        case .balanced(let view, let zone): (view.bodies, .balance(view.decision(for: zone)))
        case .fetchedAll(let view): (.of(view.attachment), .all(shape))
        default: nil
        }
    }

    private func make(_ answer: Answer, _ shape: InstancesShape) throws(MemoryShortage)
        -> SharedBody
    {
        switch answer {
        case .balanced(let view, let zone):
            return try write(isSmall: isSmall(answer, shape)) { out, spill throws(MemoryShortage) in
                try BalanceWriter.append(view, zone: zone, to: &out, spill)
            }
        case .fetchedAll(let view):
            return try write(isSmall: isSmall(answer, shape)) { out, spill throws(MemoryShortage) in
                try AnswerWriter.append(view, shape, to: &out, spill)
            }
        case .fetchedMany(let views) where shape.isTargets:
            let rows = views.flatMap(\.zones).flatMap(\.rows)
            return try write(isSmall: isSmall(answer, shape)) { out, spill throws(MemoryShortage) in
                try AnswerWriter.append(RegistryView(rows: rows), shape, to: &out, spill)
            }
        case .renewed, .senderIsOlder, .senderIsNewer, .drains:
            var bytes: [UInt8] = []
            AnswerWriter.append(answer, to: &bytes)
            return SharedBody(bytes, in: memory)
        default: return try join(answer, shape)
        }
    }

    /// Puts an answer together from the parts of its applications.
    private func join(
        _ answer: Answer, _ shape: InstancesShape
    ) throws(MemoryShortage) -> SharedBody {
        var bodies: [SharedBody] = []
        let isSmall = isSmall(answer, shape)
        for part in AnswerWriter.parts(of: answer, shape: shape) {
            switch part {
            case .bytes(let bytes): bodies.append(SharedBody(bytes, in: memory))
            case .fragment(let view, let shape):
                bodies.append(
                    try view.bodies.body(.part(shape)) { () throws(MemoryShortage) in
                        try write(isSmall: isSmall) { out, spill throws(MemoryShortage) in
                            try ViewWriter.appendFragment(of: view, shape: shape, to: &out, spill)
                        }
                    })
            }
        }
        return SharedBody(joining: bodies)
    }

    private func isSmall(_ answer: Answer, _ shape: InstancesShape) -> Bool {
        unwrittenCount(answer, shape) <= Turn.copiedBytesMax
    }

    /// Collects a body piece by piece, so that a large one takes no more memory than its size.
    /// Throws as soon as the memory is exhausted; for a small answer, as soon as the reserve is.
    func write(
        isSmall: Bool,
        _ write: (inout [UInt8], ViewWriter.Spill<MemoryShortage>) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) -> SharedBody {
        var pieces: [SharedBody] = []
        func take(_ bytes: inout [UInt8]) throws(MemoryShortage) {
            if isSmall ? memory.isReserveExhausted : memory.isExhausted { throw MemoryShortage() }
            pieces.append(SharedBody(bytes, in: memory))
            bytes.removeAll(keepingCapacity: true)
        }
        var bytes: [UInt8] = []
        try write(&bytes, take)
        try take(&bytes)
        return SharedBody(joining: pieces)
    }
}

/// The bodies made of one view, each when it is first asked for. They live as long as the view.
final class ViewBodies: ViewAttachment {
    enum Kind: Equatable {
        /// The part of one application, from which answers are put together.
        case part(InstancesShape)
        case whole(InstancesShape)
        /// The answers to `fetchs` and `polls` that hold no other application.
        case fetchs(InstancesShape)
        case polls
        /// For callers in this zone. Nil: for those in all zones without a rule and without
        /// instances, which get the same answer.
        case balance([UInt8]?)
        case all(InstancesShape)
    }

    private typealias Entry = (kind: Kind, body: SharedBody)
    private let entries = Mutex<[Entry]>([])
    /// Clients can register instances in any zone, so the number of answers needs a limit. Beyond
    /// it the least recently used one is dropped.
    private static let balancesMax = 64
    private let memory: MemoryBudget?
    private let rowBytes: Int

    /// The rows of the view are charged to `memory` until the view is freed.
    init(rowCount: Int = 0, in memory: MemoryBudget? = nil) {
        self.memory = memory
        rowBytes = rowCount * AppView.rowBytes
        memory?.charge(rowBytes)
    }

    deinit { memory?.charge(-rowBytes) }

    static func of(_ attachment: (any ViewAttachment)?) -> ViewBodies {
        attachment as? ViewBodies ?? ViewBodies()
    }

    subscript(kind: Kind) -> SharedBody? {
        entries.withLock { entries in
            guard let index = entries.firstIndex(where: { $0.kind == kind }) else { return nil }
            let entry = entries[index]
            if case .balance = kind {
                entries.remove(at: index)
                entries.append(entry)
            }
            return entry.body
        }
    }

    /// Returns the cached body, or caches the one that `make` returns. Two threads may make the
    /// same body.
    func body(
        _ kind: Kind, make: () throws(MemoryShortage) -> SharedBody
    ) throws(MemoryShortage) -> SharedBody {
        if let body = self[kind] { return body }
        let body = try make()
        entries.withLock { entries in
            if case .balance = kind {
                let balances = entries.indices.filter {
                    if case .balance = entries[$0].kind { true } else { false }
                }
                if balances.count >= Self.balancesMax { entries.remove(at: balances[0]) }
            }
            entries.append((kind, body))
        }
        return body
    }
}

extension InstancesShape {
    fileprivate var isTargets: Bool { if case .targets = self { true } else { false } }
}

extension AppView {
    fileprivate var bodies: ViewBodies { .of(attachment) }
}
