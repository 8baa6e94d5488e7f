package import DiscoveryCore
internal import DiscoveryHTTP

/// All that shapes a list besides the view. Equal forms share a list.
package protocol ListForm: Hashable, Sendable {
    /// Roughly the memory of what the client has chosen in it.
    var byteCount: Int { get }
}

/// What a protocol keeps of a catalog between two reads, so that a read costs what has changed.
///
/// A list is always brought to the very view that the encoder was given. So it is never stale, and
/// holds nothing of an app that the view leaves out.
package protocol MaterializedList: Sendable {
    associatedtype Form: ListForm

    /// The list of an empty catalog.
    init(_ form: Form)

    /// Must leave the list as if it had been made from `view` alone.
    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)

    /// Roughly its memory, without instances and encoded bytes.
    var byteCount: Int { get }

    /// The bytes of the unchanged instances that `apply` would have to encode. By default 0.
    func extraWork(for diff: CatalogDiff) -> Int

    /// False if `apply` has given up, so that no further diff may follow. By default true.
    var isReusable: Bool { get }
}

extension MaterializedList {
    package var isReusable: Bool { true }

    package func extraWork(for diff: CatalogDiff) -> Int { 0 }
}

/// A list, and the view that it was last brought to.
private struct Follower<List: MaterializedList> {
    let list: List
    let base: CatalogDiff.Base
    let isComplete: Bool?
}

extension ResponseBody {
    /// Brings the list of this form to the view, and lets `write` respond from it.
    ///
    /// If that takes more than the gateway allows here, `write` is not called. The gateway then
    /// drops the result, and calls the encoder again on another queue.
    package mutating func respond<List: MaterializedList>(
        from type: List.Type, _ form: List.Form, of view: CatalogView,
        write: (inout List, inout ResponseBody) throws(MemoryShortage) -> ResponseHead
    ) throws(MemoryShortage) -> ResponseHead {
        let (memory, bytesMax) = (listMemory, changedBytesMax)
        let key = ListCache.Key(type, form, scope: view.env, audience: view.audience)
        let head: ResponseHead? = try (lists ?? ListCache(in: memory.budget)).withList(
            key, waits: bytesMax == nil, freeing: bytesMax
        ) { (kept: inout ListCache.Kept<Follower<List>>?) throws(MemoryShortage) in
            // Without all recent changes, a list of them has every instance.
            let (isComplete, limit) = (view.changes?.isComplete, bytesMax ?? .max)
            guard kept?.list.isComplete == isComplete || view.byteCount <= limit,
                let diff = CatalogDiff(from: kept?.list.base ?? .init(), to: view, bytesMax: limit),
                bytesMax == nil || kept?.list.list.extraWork(for: diff) ?? 0 <= limit
            else { return nil }
            // A list that is left half changed is not put back.
            var list = kept.take()?.list.list ?? List(form)
            try list.apply(diff, leadingTo: view, in: memory)
            let head = try write(&list, &self)
            guard list.isReusable else { return head }
            let base = CatalogDiff.Base(view)
            kept = .init(
                list: Follower(list: list, base: base, isComplete: isComplete),
                charge: Charge(list.byteCount + base.byteCount, to: memory.budget),
                encodedBytes: listedBytes, instanceBytes: view.byteCount)
            return head
        }
        if head == nil { isDeferred = true }
        return head ?? ResponseHead(status: 503, contentType: ResponseHead.text)
    }
}

/// Where a list takes the memory for its bytes from.
package struct ListMemory {
    let budget: MemoryBudget
    let allowance: ResponseBody.Allowance
    let cache: ListCache?
    /// As in `ListCache.relieve`.
    var freedSizeMax: Int?

    /// Other lists make room if they have to.
    func share(_ bytes: [UInt8]) throws(MemoryShortage) -> SharedBody {
        cache?.relieve(freeing: freedSizeMax)
        try allowance.check(bytes.count, in: budget)
        return SharedBody(bytes, in: budget)
    }

    func noteEncoding() { cache?.noteEncoding() }
}

/// An instance's key in the order of catalogs: by appid, env, zone and hostname.
package struct ListedKey: Comparable, Hashable, Sendable {
    private let key: InstanceKey

    package init(_ key: InstanceKey) { self.key = key }

    package static func < (one: ListedKey, other: ListedKey) -> Bool {
        one.key.precedes(before: other.key)
    }
}
