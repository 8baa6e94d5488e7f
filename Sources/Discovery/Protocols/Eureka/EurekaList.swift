internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryShared
internal import DiscoveryWire

/// Writes the responses to Eureka's reads.
struct EurekaList: ResponseEncoder, ListForm {
    enum Kind: Hashable {
        case all, delta, app
        case vip(String, isSecure: Bool)
        case instance(id: [UInt8])
    }

    let kind: Kind
    let format: EurekaFormat
    /// Whether a delta replaces each app that has changed; see `EurekaApp.refill`.
    var refillsApps = false
    /// Only for one instance of one app.
    var caller: IPAddress?

    var byteCount: Int { if case .vip(let vip, _) = kind { vip.utf8.count } else { 0 } }

    private struct IDs: InstanceNaming {
        var byteCount: Int { 0 }

        func names(of instance: Instance) -> [String]? {
            [String(decoding: instance.id, as: UTF8.self)]
        }
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch (outcome, kind) {
        case (.apps(let views, _), _):
            return try write(views.flatMap(\.zones).flatMap(\.rows).map(\.instance), to: &body)
        case (.catalog(let view), .instance(let id)):
            return try body.respond(from: InstanceIndex<IDs>.self, IDs(), of: view) {
                index, body throws(MemoryShortage) in
                try write(index.instances(named: String(decoding: id, as: UTF8.self)), to: &body)
            }
        case (.catalog(let view), _):
            return try body.respond(from: EurekaCatalog.self, self, of: view) {
                catalog, body throws(MemoryShortage) in
                let frame = format.frame(
                    "applications",
                    ["versions__delta": "\(view.latest)", "apps__hashcode": catalog.hash],
                    list: "application")
                let head = try write("applications", frame, to: &body) {
                    body throws(MemoryShortage) in try catalog.entries.append(to: &body)
                }
                let isEmpty = catalog.hash.isEmpty
                return ResponseHead(
                    head, lists: [.init(version: view.latest, isEmpty ? .empty : .filled)])
            }
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }

    /// Writes one app, or one instance.
    private func write(_ instances: [Instance], to body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        let apps = EurekaApp.all(of: instances)
        if case .instance(let id) = kind {
            let (all, alias) = (apps.lazy.flatMap(\.instances), ExternalIDs.alias(hostname: id))
            let aliased = all.filter { $0.content.value(for: ExternalIDs.aliasKey) == alias[...] }
            guard let instance = all.first(where: { $0.id == id[...] }) ?? aliased.first,
                // fargo registers only if its ID is unknown. Its crash, or its mirrored copy,
                // would last until a heartbeat.
                !((instance.hasCrashed || instance.key.isOfCopy) && instance.runs(at: caller))
            else { return StatusEncoder().encode(.notFound(), into: &body) }
            let item = EurekaInstance(instance, for: format, marksWeight: true).item(in: format)
            return try write("instance", (item, []), to: &body) { _ in }
        }
        guard let app = apps.first else { return StatusEncoder().encode(.notFound(), into: &body) }
        return try write("application", EurekaApp.frame(of: app.name, in: format), to: &body) {
            body throws(MemoryShortage) in
            try body.stream { out, spill throws(MemoryShortage) in
                for (index, entry) in app.items.enumerated() {
                    if index > 0 { out += format.separator }
                    out += app.bytes(of: entry.item, in: format)
                    if out.count >= ResponseBody.smallBytesMax / 2 { try spill(&out) }
                }
            }
        }
    }

    /// In JSON a document is an object with its root as the only member.
    private func write(
        _ root: String, _ frame: (start: [UInt8], end: [UInt8]), to body: inout ResponseBody,
        content: (inout ResponseBody) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) -> ResponseHead {
        if format.isJSON { body.bytes += #"{"\#(root)":"#.utf8 }
        body.bytes += frame.start
        try content(&body)
        body.bytes += frame.end
        if format.isJSON { body.bytes += "}".utf8 }
        return ResponseHead(
            status: 200, contentType: format.contentType, headers: [ForeignRecord.nodeHeader])
    }
}

extension Instance {
    fileprivate var hasCrashed: Bool {
        availability.causes.contains { if case .crash = $0 { true } else { false } }
    }
}
